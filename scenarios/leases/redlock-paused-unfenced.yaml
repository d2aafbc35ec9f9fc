# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: redlock-paused-unfenced
description: A holder of a Redlock stands still for two leases between its check and its write, which is then accepted.
duration: 30s
protocol: {name: redlock, ttl: 2s}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: external-store, rate: 20/s, work: 45ms}
faults:
  - {every: 6s, until: 25s, pause: leader, for: 4s}
preconditions: [leader_changes >= 2, detail.overlaps >= 2]
expect:
  detail.violations: 0
  detail.violations.assumptions_broken: ">= 2"
  # The flaw to be seen: it wakes up, and does what it had decided.
  stale_writes: ">= 1"
