# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 2
name: redlock-paused-fenced
description: A Redlock holder is paused just before it writes. Its token is unordered, so the store rejects the stale write by compare-and-set on the owner.
duration: 30s
protocol: {name: redlock, ttl: 2s}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: external-store, rate: 20/s, work: 45ms, fenced: true}
faults:
  - {every: 6s, until: 25s, pause: leader, for: 4s}
preconditions: [leader_changes >= 2, rejected_writes >= 1]
expect:
  violations: 0
  # The leaders still overlap. Fencing prevents only the stale writes.
  violations.exclusive_leadership: ">= 2"
  violations.stale_write: 0
  stale_writes: 0
  # Valid holders are not locked out: 20 writes/s, except for four outages of up to 2.4 s (a lease and two
  # attempts).
  accepted_writes: ">= 400"
