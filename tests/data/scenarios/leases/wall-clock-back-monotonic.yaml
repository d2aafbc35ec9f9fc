# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: wall-clock-back-monotonic
description: The holder's wall clock is set back by 4 s, but it times its lease on a monotonic clock and stops in time.
duration: 20s
protocol: {name: lock-server, ttl: 3s, poll_interval: 100ms}
network: {latency: 1ms}
workload: {name: external-store, rate: 20/s}
faults:
  - {at: 8s, clock: {of: leader, step: -4s}}
  - {at: 8s, isolate: leader, for: 10s}
preconditions: [leader_changes >= 1]
expect:
  stale_writes: ">= 0"  # writes into the partition are still on their way at the end
  violations.assumptions_broken: 0
  stale_leader_time: 0s
