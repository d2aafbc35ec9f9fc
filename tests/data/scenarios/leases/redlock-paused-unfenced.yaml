# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 2
name: redlock-paused-unfenced
description: A Redlock holder is paused for two leases between its leadership check and its write. The store accepts the stale write.
duration: 30s
protocol: {name: redlock, ttl: 2s}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: external-store, rate: 20/s, work: 45ms}
faults:
  - {every: 6s, until: 25s, pause: leader, for: 4s}
preconditions: [leader_changes >= 2, stale_leaders >= 2]
expect:
  violations: 0
  violations.assumptions_broken: ">= 2"
  # This is the flaw that the scenario demonstrates: the old holder resumes and sends its write.
  stale_writes: ">= 1"
