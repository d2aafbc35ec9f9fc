# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: hand-over-notified
description: The same turns, but the server tells a waiter that the lock is free.
duration: 30s
protocol: {name: lock-server, nodes: 5, ttl: 5s, poll_interval: 500ms, waiters: notify}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: distributed-lock, hold: [0s, 400ms]}
preconditions: [leader_changes >= 20]
expect:
  detail.anomalies.two_in_critical_section: 0
  detail.anomalies.waiters_never_told: 0
  # Release, word to the waiter, request, grant, entry: five messages of 1 ms to 5 ms. One whose question
  # crosses the release asks again.
  detail.anomalies.hand_over.mean: < 40ms
  detail.anomalies.hand_over.max: < 600ms
