# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: pause-half-lease
description: The lease holder is paused for half a lease, just after its leadership check. The lease outlasts the pause.
duration: 30s
protocol: {name: lock-server, ttl: 2s, poll_interval: 100ms}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: external-store, rate: 20/s, work: 45ms}
faults:
  # The leader spends 45 ms of every 50 ms between check and write, so most pauses begin there.
  - {every: 4s, until: 25s, pause: leader, for: 1s}
preconditions: [accepted_writes >= 100]
expect:
  # When a pause begins, at most a third of the lease has elapsed (667 ms, plus a round trip).
  violations.assumptions_broken: 0
  stale_leader_time: 0s
  stale_writes: 0
  leader_changes: 0
