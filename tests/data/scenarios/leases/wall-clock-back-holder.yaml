# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: wall-clock-back-holder
description: The holder times its lease on a wall clock, which is set back by 4 s. It acts for that much too long.
duration: 20s
protocol: {name: lock-server, ttl: 3s, poll_interval: 100ms, client_clock: wall, unsafe: true}
network: {latency: 1ms}
workload: {name: external-store, rate: 20/s}
faults:
  - {at: 8s, clock: {of: leader, step: -4s}}
  - {at: 8s, isolate: leader, for: 10s}
preconditions: [leader_changes >= 1]
expect:
  stale_writes: ">= 0"  # writes into the partition are still on their way at the end
  violations: 0
  violations.assumptions_broken: ">= 1"
  # 4 s, minus the time until the next poll and the drift margin.
  split_brain_time: [3.8s, 4s]
