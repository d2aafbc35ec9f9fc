# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: answer-clock-drift
description: "The classic answer to drift is a lease and synchronised clocks: with a clock beyond the bound there are two holders."
duration: 90s
protocol: {name: lock-server, nodes: 3, ttl: 10s, rate_bound: 1%}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: external-store, rate: 10/s, work: 20ms}
faults:
  - {at: 5s, clock: {of: leader, rate: -25%}}
  - {at: 15s..19s, partition: [[leader], [others]], for: 70s}
preconditions: [leader_changes >= 1]
expect:
  # No bug: the bound of 1 % was broken, and this is reported so.
  detail.violations: 0
  detail.violations.assumptions_broken: ">= 1"
  # It counts on almost 10 s of its clock, which take it 13.2 s; the others ask the server once a second.
  detail.overlaps.longest: [2s, 3.5s]
  stale_writes: ">= 1"
