# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: rate-limiter-crash
description: The rate limiter crashes in the middle of a window. Its successor continues from the same count.
duration: 16s
protocol: {name: lock-server, ttl: 3s, poll_interval: 100ms}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: rate-limiter, limit: 5, window: 1s, rate: 20/s}
faults:
  - {at: 8s, crash: leader}
preconditions: [leader_changes >= 1]
expect:
  violations.assumptions_broken: 0
  # Before it admits a request, the next leader reads how many were served in the window.
  anomalies.admitted_over_limit: 0
  # At most one or two requests were admitted but not yet served at the crash.
  anomalies.refused_below_limit: < 3
