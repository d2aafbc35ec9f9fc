# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: snapshot-all-crash
description: All servers die again and again, with snapshots on their disks (TestSnapshotAllCrash, TestSnapshotInit).
duration: 13s
protocol: {name: raft, nodes: 3, election_timeout: [300ms, 600ms], heartbeat_interval: 100ms, snapshot_entries: 10}
network: {latency: {uniform: [100us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 40/s}
faults:
  - {every: 2s, first: 1s, until: 8s, crash: all, for: 200ms}
preconditions: [leader_changes >= 3]
expect:
  same_term: 0
liveness: {heal_at: 9s, within: 4s}
