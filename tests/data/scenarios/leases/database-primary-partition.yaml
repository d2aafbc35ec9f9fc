# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: database-primary-partition
description: The database primary is partitioned from the lock server but not from its store. It stops before its successor starts.
duration: 16s
protocol: {name: lock-server, ttl: 3s, poll_interval: 100ms}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: database-primary, rate: 40/s, work: 10ms}
faults:
  - {at: 8s, cut: {from: leader, to: s1}, for: 6s}
  - {at: 8s, cut: {from: s1, to: leader}, for: 6s}
preconditions: [leader_changes >= 1]
expect:
  violations.assumptions_broken: 0
  # The old primary stops when its lease expires, before the next one can start.
  anomalies.updates_overwritten: 0
  stale_leader_time: 0s
