# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: config-updates-partition
description: The configuration publisher is partitioned from the lock server but not from its subscribers, which are barely affected.
duration: 16s
protocol: {name: lock-server, ttl: 3s, poll_interval: 100ms}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: config-updates, interval: 250ms}
faults:
  - {at: 8s, cut: {from: leader, to: s1}, for: 6s}
  - {at: 8s, cut: {from: s1, to: leader}, for: 6s}
preconditions: [leader_changes >= 1]
expect:
  violations.assumptions_broken: 0
  anomalies.duplicate_numbers: 0
  anomalies.older_after_newer: 0
  # Short, because the old publisher keeps publishing until its lease expires.
  anomalies.staleness.max: < 450ms
