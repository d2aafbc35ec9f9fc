# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: clock-holder-slow-5pct
description: The holder's clock is slow by 5%, more than the 1% that the lease is shortened for; two lead.
duration: 18s
protocol: {name: lock-server, ttl: 5s, poll_interval: 10ms, rate_bound: 1%}
network: {latency: 1ms}
faults:
  - {at: 2s, clock: {of: leader, rate: -5%}}
  - {at: 7s, isolate: leader, for: 8s}
preconditions: [leader_changes >= 1]
expect:
  detail.violations: 0
  detail.violations.assumptions_broken: 1
  # It counts on 5 s x 0.99 / 1.01 = 4.901 s, which take it 5.159 s; the server gives the lease to the next
  # one after 5 s, and one way, and up to 10 ms, and a round trip.
  detail.overlaps.longest: [130ms, 165ms]
