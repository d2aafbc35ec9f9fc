# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: clock-holder-slow-1pct
description: The lease holder's clock runs 1% slow, which is within the drift margin. When isolated, it stops in time.
duration: 18s
protocol: {name: lock-server, ttl: 5s, poll_interval: 10ms, rate_bound: 1%}
network: {latency: 1ms}
must_tolerate: {clock_rate: 1%}
faults:
  - {at: 2s, clock: {of: leader, rate: -1%}}
  - {at: 7s, isolate: leader, for: 8s}
preconditions: [leader_changes >= 1]
expect:
  violations.assumptions_broken: 0
  stale_leader_time: 0s
