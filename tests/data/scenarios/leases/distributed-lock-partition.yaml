# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: distributed-lock-partition
description: The lock holder is partitioned from the lock server. It leaves the critical section before a waiter enters.
duration: 16s
protocol: {name: lock-server, ttl: 3s, poll_interval: 100ms}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: distributed-lock, hold: [5ms, 15ms], resign: false}
faults:
  - {at: 8s, cut: {from: leader, to: s1}, for: 6s}
  - {at: 8s, cut: {from: s1, to: leader}, for: 6s}
preconditions: [leader_changes >= 1]
expect:
  violations.assumptions_broken: 0
  # The critical section is shorter than the time from the end of one lease to the start of the next.
  anomalies.two_in_critical_section: 0
  anomalies.hand_over.max: < 400ms
