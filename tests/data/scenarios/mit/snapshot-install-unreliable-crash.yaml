# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: snapshot-install-unreliable-crash
description: A follower catches up from snapshots, with crashes and with lost and delayed messages (TestSnapshotInstallUnCrash).
duration: 14s
protocol: {name: raft, nodes: 3, election_timeout: [300ms, 600ms], heartbeat_interval: 100ms, snapshot_entries: 10}
# A tenth of the requests and of the answers is lost, the rest are late by up to 26 ms.
network: {latency: {uniform: [0ms, 26ms]}, loss: 10%}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 40/s}
faults:
  - {every: 3s, first: 1s, until: 8s, crash: a follower, for: 1500ms}
preconditions: [operations >= 100]
expect:
  same_term: 0
liveness: {heal_at: 9s, within: 4s}
