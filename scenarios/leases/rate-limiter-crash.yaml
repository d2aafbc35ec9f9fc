# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: rate-limiter-crash
description: The rate limiter dies within a window; the next one goes on counting where it was.
duration: 16s
protocol: {name: lock-server, ttl: 3s, poll_interval: 100ms}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: rate-limiter, limit: 5, window: 1s, rate: 20/s}
faults:
  - {at: 8s, crash: leader}
preconditions: [leader_changes >= 1]
expect:
  detail.violations.assumptions_broken: 0
  # The next leader asks what was served in the window before it admits anything.
  detail.anomalies.admitted_over_limit: 0
  # What the dead one had admitted and not yet served is no more than a request or two.
  detail.anomalies.refused_below_limit: < 3
