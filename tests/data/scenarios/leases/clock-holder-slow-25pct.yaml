# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: clock-holder-slow-25pct
description: The lease holder's clock runs 25% slow. It acts for more than a second after its lease has expired.
duration: 18s
protocol: {name: lock-server, ttl: 5s, poll_interval: 10ms, rate_bound: 1%}
network: {latency: 1ms}
faults:
  - {at: 2s, clock: {of: leader, rate: -25%}}
  - {at: 7s, isolate: leader, for: 9s}
preconditions: [leader_changes >= 1]
expect:
  violations: 0
  violations.assumptions_broken: 1
  # The holder relies on the lease for 4.901 s of its clock, which is 6.535 s of real time.
  split_brain_time: [1.5s, 1.54s]
