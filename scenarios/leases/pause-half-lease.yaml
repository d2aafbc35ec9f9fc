# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: pause-half-lease
description: The holder stands still for half a lease, just after its check; its lease outlasts that, and nobody is harmed.
duration: 30s
protocol: {name: lock-server, ttl: 2s, poll_interval: 100ms}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: external-store, rate: 20/s, work: 45ms}
faults:
  # The leader is at work for 45 ms of every 50 ms: most pauses lie between its check and its write.
  - {every: 4s, until: 25s, pause: leader, for: 1s}
preconditions: [detail.writes.accepted >= 100]
expect:
  # A lease is at most a third old (667 ms, and a round trip) when the pause begins.
  detail.violations.assumptions_broken: 0
  detail.overlaps: 0
  stale_writes: 0
  leader_changes: 0
