# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: answer-clock-drift
description: The classic answer to clock drift is a lease with synchronised clocks. A clock that exceeds the drift bound causes split brain.
duration: 90s
protocol: {name: lock-server, nodes: 3, ttl: 10s}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: external-store, rate: 10/s, work: 20ms}
faults:
  - {at: 5s, clock: {of: leader, rate: -25%}}
  - {at: 15s..19s, partition: [[leader], [others]], for: 70s}
preconditions: [leader_changes >= 1]
expect:
  # The drift bound of 1 % is exceeded, so this is reported as a broken assumption and not as a bug.
  violations: 0
  violations.assumptions_broken: ">= 1"
  # The holder relies on the lease for almost 10 s of its clock, which is 13.2 s of real time. The others poll once
  # a second.
  split_brain_time: [2s, 3.5s]
  stale_writes: ">= 1"
