# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: pause-two-leases-unfenced
description: The holder stands still for two leases between its check and its write, which is then accepted.
duration: 30s
protocol: {name: lock-server, ttl: 2s, poll_interval: 100ms}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: external-store, rate: 20/s, work: 45ms}
faults:
  - {every: 6s, until: 25s, pause: leader, for: 4s}
preconditions: [leader_changes >= 2, detail.overlaps >= 2]
expect:
  detail.violations: 0
  detail.violations.assumptions_broken: ">= 2"
  # From when the next one leads (after 1.3 s to 2.2 s) to the end of the pause.
  detail.overlaps.longest: [1.7s, 2.8s]
  # The flaw to be seen: it wakes up, and does what it had decided.
  stale_writes: ">= 1"
