# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: rejoin
description: A leader that was isolated with commands of its own comes back, while the next one is isolated (TestRejoin).
duration: 11s
protocol: {name: raft, nodes: 3, election_timeout: [300ms, 600ms], heartbeat_interval: 100ms}
network: {latency: {uniform: [100us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 2s, partition: [[leader, c1], [followers, c2]], for: 2s}
  - {at: 4s, isolate: leader, for: 2s}
preconditions: [leader_changes >= 1]
expect:
  stale_leader_time: "> 0s"
liveness: {heal_at: 7s, within: 4s}
