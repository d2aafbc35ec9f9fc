# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: pause-two-leases-fenced
description: The lease holder is paused for two leases just before it writes. The store checks fencing tokens and rejects the stale write.
duration: 30s
protocol: {name: lock-server, ttl: 2s, poll_interval: 100ms}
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
