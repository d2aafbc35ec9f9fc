# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: pause-one-lease
description: The holder stands still for one lease, just after its check; most of the time that is too long.
duration: 30s
protocol: {name: lock-server, ttl: 2s, poll_interval: 100ms}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: external-store, rate: 20/s, work: 45ms}
faults:
  - {every: 4s, until: 25s, pause: leader, for: 2s}
preconditions: [leader_changes >= 1]
expect:
  # The protocol assumes no pause at all, so this breaks an assumption.
  detail.violations: 0
  detail.violations.assumptions_broken: ">= 1"
  # Of what is left of the lease (1.3 s to 2 s) and of the time until somebody asks.
  detail.overlaps.longest: < 700ms
  stale_writes: ">= 1"
