# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: clock-server-fast-1pct
description: The lock server's clock runs 1% fast, which is within the holder's drift margin.
duration: 18s
protocol: {name: lock-server, ttl: 5s, poll_interval: 10ms, rate_bound: 1%}
network: {latency: 1ms}
clocks: {drift: {s1: 1%}}
faults:
  - {at: 5s, isolate: leader, for: 8s}
preconditions: [leader_changes >= 1]
expect:
  violations.assumptions_broken: 0
  stale_leader_time: 0s
