# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: clock-holder-slow-5pct
description: The lease holder's clock runs 5% slow, beyond the drift margin of 1%. The result is split brain.
duration: 18s
protocol: {name: lock-server, ttl: 5s, poll_interval: 10ms, rate_bound: 1%}
network: {latency: 1ms}
faults:
  - {at: 2s, clock: {of: leader, rate: -5%}}
  - {at: 7s, isolate: leader, for: 8s}
preconditions: [leader_changes >= 1]
expect:
  violations: 0
  violations.assumptions_broken: 1
  # The holder relies on the lease for 5 s x 0.99 / 1.01 = 4.901 s of its clock, which is 5.159 s of real time. The
  # next holder gets it after 5 s, plus a one-way trip, up to 10 ms until its poll, and a round trip.
  split_brain_time: [130ms, 165ms]
