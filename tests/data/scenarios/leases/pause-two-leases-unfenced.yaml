# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: pause-two-leases-unfenced
description: The lease holder is paused for two leases between its leadership check and its write. The store accepts the stale write.
duration: 30s
protocol: {name: lock-server, ttl: 2s, poll_interval: 100ms}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: external-store, rate: 20/s, work: 45ms}
faults:
  - {every: 6s, until: 25s, pause: leader, for: 4s}
preconditions: [leader_changes >= 2, stale_leaders >= 2]
expect:
  violations: 0
  violations.assumptions_broken: ">= 2"
  # The overlap lasts from the takeover (after 1.3 s to 2.2 s) until the pause ends.
  stale_leaders.longest: [1.7s, 2.8s]
  # This is the flaw that the scenario demonstrates: the old holder resumes and sends its write.
  stale_writes: ">= 1"
