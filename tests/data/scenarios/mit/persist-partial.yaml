# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: persist-partial
description: Of five servers two are down at any time, in turn, and leaders restart (TestPersist2, TestPersist3).
duration: 13s
protocol: {name: raft, nodes: 5, election_timeout: [300ms, 600ms], heartbeat_interval: 100ms}
network: {latency: {uniform: [100us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {every: 2s, first: 1s, until: 8s, crash: minority with the leader, for: 1500ms}
preconditions: [leader_changes >= 2]
expect:
  # Three of five are always there.
  gaps.no_majority: 0s
liveness: {heal_at: 9s, within: 4s}
