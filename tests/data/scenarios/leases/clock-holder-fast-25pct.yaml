# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: clock-holder-fast-25pct
description: The lease holder's clock runs 25% fast. It stops early, which costs availability but is safe.
duration: 18s
protocol: {name: lock-server, ttl: 5s, poll_interval: 10ms, rate_bound: 1%}
network: {latency: 1ms}
faults:
  - {at: 2s, clock: {of: leader, rate: 25%}}
  - {at: 7s, isolate: leader, for: 8s}
preconditions: [leader_changes >= 1]
expect:
  violations.assumptions_broken: 0
  # There is no leader from about 4.901 s x 0.8 = 3.921 s until 5 s after the last renewal.
  gaps.claimed.longest: [1.05s, 1.12s]
