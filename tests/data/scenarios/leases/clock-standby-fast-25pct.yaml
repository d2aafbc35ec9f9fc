# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: clock-standby-fast-25pct
description: The standbys' clocks run 25% fast. They only poll more often, because the lock server decides when a lease expires.
duration: 18s
protocol: {name: lock-server, ttl: 5s, poll_interval: 10ms, rate_bound: 0.1%}
network: {latency: 1ms}
faults:
  - {at: 5s, clock: {of: followers, rate: 25%}}
  - {at: 5s, isolate: leader, for: 8s}
preconditions: [leader_changes >= 1]
expect:
  violations.assumptions_broken: 0
  stale_leader_time: 0s
