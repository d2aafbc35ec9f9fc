# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: persist-all
description: All servers are killed and restarted; what was committed is still there (TestPersist1).
duration: 12s
protocol: {name: raft, nodes: 3, election_timeout: [300ms, 600ms], heartbeat_interval: 100ms}
network: {latency: {uniform: [100us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 2s, crash: all, for: 300ms}
  - {at: 4s, crash: leader, for: 300ms}
  - {at: 6s, crash: a follower, for: 300ms}
preconditions: [leader_changes >= 2]
expect:
  same_term: 0
liveness: {heal_at: 8s, within: 4s}
