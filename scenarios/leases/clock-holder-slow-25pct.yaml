# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: clock-holder-slow-25pct
description: The holder's clock is slow by 25%; it leads for more than a second too long.
duration: 18s
protocol: {name: lock-server, ttl: 5s, poll_interval: 10ms, rate_bound: 1%}
network: {latency: 1ms}
faults:
  - {at: 2s, clock: {of: leader, rate: -25%}}
  - {at: 7s, isolate: leader, for: 9s}
preconditions: [leader_changes >= 1]
expect:
  detail.violations: 0
  detail.violations.assumptions_broken: 1
  # It counts on 4.901 s of its clock, which take it 6.535 s.
  detail.overlaps.longest: [1.5s, 1.54s]
