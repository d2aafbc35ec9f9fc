# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: clock-server-fast-5pct
description: The server's clock is fast by 5%; it gives the lease away while the holder still counts on it.
duration: 18s
protocol: {name: lock-server, ttl: 5s, poll_interval: 10ms, rate_bound: 1%}
network: {latency: 1ms}
clocks: {drift: {s1: 5%}}
faults:
  - {at: 5s, isolate: leader, for: 8s}
preconditions: [leader_changes >= 1]
expect:
  detail.violations: 0
  detail.violations.assumptions_broken: 1
  # The server's 5 s are 4.762 s, the holder's 4.901 s are 4.901 s; asking takes up to 12 ms.
  detail.overlaps.longest: [115ms, 140ms]
