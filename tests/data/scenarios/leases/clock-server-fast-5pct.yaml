# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: clock-server-fast-5pct
description: The lock server's clock runs 5% fast. It grants the lease again while the old holder still relies on it.
duration: 18s
protocol: {name: lock-server, ttl: 5s, poll_interval: 10ms, rate_bound: 1%}
network: {latency: 1ms}
clocks: {drift: {s1: 5%}}
faults:
  - {at: 5s, isolate: leader, for: 8s}
preconditions: [leader_changes >= 1]
expect:
  violations: 0
  violations.assumptions_broken: 1
  # The lease expires on the server after 4.762 s of real time, and on the holder after 4.901 s. Acquiring it takes
  # up to 12 ms.
  split_brain_time: [115ms, 140ms]
