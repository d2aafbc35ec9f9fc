# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: wall-clock-forward-server
description: The lock server times leases on its wall clock, which jumps forward by one lease. It grants the lock again at once.
duration: 20s
protocol: {name: lock-server, ttl: 3s, poll_interval: 100ms, server_clock: wall, unsafe: true}
network: {latency: 1ms}
workload: {name: distributed-lock, hold: [1s, 1s]}
faults:
  - {at: 8s, clock: {of: s1, step: 3s}}
  - {at: 12s, clock: {of: s1, step: 3s}}
preconditions: [leader_changes >= 1]
expect:
  violations: 0
  stale_writes: "> 0"
  # The holders overwrite each other's writes.
  lost_writes: "> 0"
  violations.assumptions_broken: ">= 1"
  split_brain_incidents: ">= 1"
  # The critical section takes 1 s, and the new holder enters before the old one has left.
  anomalies.two_in_critical_section: ">= 1"
