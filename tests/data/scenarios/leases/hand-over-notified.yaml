# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: hand-over-notified
description: Five contenders take turns in a critical section. The server notifies a waiter when the lock is released.
duration: 30s
protocol: {name: lock-server, nodes: 5, ttl: 5s, poll_interval: 500ms, waiters: notify}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: distributed-lock, hold: [0s, 400ms]}
preconditions: [leaderships > 20]
expect:
  anomalies.two_in_critical_section: 0
  anomalies.missed_notifications: 0
  # A handover is five messages of 1 ms to 5 ms: release, notification, request, grant and entry. A waiter whose
  # request crosses the release has to poll again.
  anomalies.hand_over.mean: < 40ms
  anomalies.hand_over.max: < 600ms
