# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: distributed-lock-crash
description: The lock holder crashes in its critical section. A waiter enters when the lease expires.
duration: 16s
protocol: {name: lock-server, ttl: 3s, poll_interval: 100ms}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: distributed-lock, hold: [50ms, 150ms], resign: false}
faults:
  - {at: 8s, crash: leader}
preconditions: [leader_changes >= 1]
expect:
  violations.assumptions_broken: 0
  # A crashed holder is no longer in the critical section, and the lock is free once its lease expires.
  anomalies.two_in_critical_section: 0
  anomalies.missed_notifications: 0
  anomalies.hand_over.max: [1.8s, 3.3s]
