# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: rate-limiter-partition
description: The rate limiter is partitioned from the lock server. Two limiters are never active at once.
duration: 16s
protocol: {name: lock-server, ttl: 3s, poll_interval: 100ms}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: rate-limiter, limit: 5, window: 1s, rate: 20/s}
faults:
  - {at: 8s, cut: {from: leader, to: s1}, for: 6s}
  - {at: 8s, cut: {from: s1, to: leader}, for: 6s}
preconditions: [leader_changes >= 1]
expect:
  violations.assumptions_broken: 0
  anomalies.admitted_over_limit: 0
  anomalies.refused_below_limit: < 3
  stale_leader_time: 0s
