# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: pause-one-lease
description: The lease holder is paused for one full lease, just after its leadership check. The lease usually expires during the pause.
duration: 30s
protocol: {name: lock-server, ttl: 2s, poll_interval: 100ms}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: external-store, rate: 20/s, work: 45ms}
faults:
  - {every: 4s, until: 25s, pause: leader, for: 2s}
preconditions: [leader_changes >= 1]
expect:
  # The protocol assumes that processes never pause, so this breaks an assumption.
  violations: 0
  violations.assumptions_broken: ">= 1"
  # The 2 s pause, minus the remaining lease (1.3 s to 2 s) and the time until the next poll.
  stale_leaders.longest: < 700ms
  stale_writes: ">= 1"
