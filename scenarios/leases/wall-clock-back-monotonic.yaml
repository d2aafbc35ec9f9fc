# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: wall-clock-back-monotonic
description: The same step, but the holder counts on its monotonic clock, which does not step.
duration: 20s
protocol: {name: lock-server, ttl: 3s, poll_interval: 100ms}
network: {latency: 1ms}
workload: {name: external-store, rate: 20/s}
faults:
  - {at: 8s, clock: {of: leader, step: -4s}}
  - {at: 8s, isolate: leader, for: 10s}
preconditions: [leader_changes >= 1]
expect:
  detail.violations.assumptions_broken: 0
  detail.overlaps: 0
