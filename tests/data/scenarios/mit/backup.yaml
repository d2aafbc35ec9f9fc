# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: backup
description: Successive minorities accept commands that are never committed. The logs still converge (TestBackup).
duration: 12s
protocol: {name: raft, nodes: 5, election_timeout: [300ms, 600ms], heartbeat_interval: 100ms}
network: {latency: {uniform: [100us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 60/s}
faults:
  - {at: 2s, partition: [[minority with the leader, c1], [others, c2]], for: 1500ms}
  - {at: 4s, partition: [[minority with the leader, c1], [others, c2]], for: 1500ms}
  - {at: 6s, partition: [[minority with the leader, c2], [others, c1]], for: 1500ms}
preconditions: [leader_changes >= 2]
expect:
  operations.info: ">= 1"
liveness: {heal_at: 8s, within: 4s}
