# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: redlock-paused-fenced
description: The same pauses; tokens have no order, but the store compares and sets its owner, and turns the late write away.
duration: 30s
protocol: {name: redlock, ttl: 2s}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: external-store, rate: 20/s, work: 45ms, fenced: true}
faults:
  - {every: 6s, until: 25s, pause: leader, for: 4s}
preconditions: [leader_changes >= 2, detail.writes.refused >= 1]
expect:
  detail.violations: 0
  # Two lead, as before: a fence does not prevent that, only the harm.
  detail.violations.exclusive_leadership: ">= 2"
  detail.violations.stale_write: 0
  stale_writes: 0
  # Nobody is locked out: 20 a second, but for four outages of up to 2.4 s (a lease and two attempts).
  detail.writes.accepted: ">= 400"
