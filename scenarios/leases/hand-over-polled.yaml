# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: hand-over-polled
description: Five contenders take turns in a critical section; the next one learns by asking that the lock is free.
duration: 30s
protocol: {name: lock-server, nodes: 5, ttl: 5s, poll_interval: 500ms}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: distributed-lock, hold: [0s, 400ms]}
preconditions: [leader_changes >= 20]
expect:
  detail.anomalies.two_in_critical_section: 0
  detail.anomalies.waiters_never_told: 0
  # Four of them ask every 500 ms, each at its own time.
  detail.anomalies.hand_over.mean: [40ms, 200ms]
  detail.anomalies.hand_over.max: < 600ms
