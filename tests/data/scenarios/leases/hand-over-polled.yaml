# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: hand-over-polled
description: Five contenders take turns in a critical section. Waiters poll to learn that the lock was released.
duration: 30s
protocol: {name: lock-server, nodes: 5, ttl: 5s, poll_interval: 500ms}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: distributed-lock, hold: [0s, 400ms]}
preconditions: [leaderships > 20]
expect:
  anomalies.two_in_critical_section: 0
  anomalies.missed_notifications: 0
  # Four waiters poll every 500 ms, at different offsets.
  anomalies.hand_over.mean: [40ms, 200ms]
  anomalies.hand_over.max: < 600ms
