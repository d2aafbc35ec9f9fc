# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: snapshot-install
description: A follower that was isolated lacks entries that are compacted already; it gets a snapshot (TestSnapshotInstall).
duration: 13s
protocol: {name: raft, nodes: 3, election_timeout: [300ms, 600ms], heartbeat_interval: 100ms, snapshot_entries: 10}
network: {latency: {uniform: [100us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 40/s}
faults:
  - {every: 3s, first: 1s, until: 8s, isolate: a follower, for: 1500ms}
preconditions: [operations >= 100]
expect:
  failed_writes: "<= 5%"
liveness: {heal_at: 9s, within: 4s}
