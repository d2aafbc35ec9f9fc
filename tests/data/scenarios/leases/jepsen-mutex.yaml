# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: jepsen-mutex
description: Jepsen's mutex test. With pauses of 5 s and a TTL of 2 s, two holders are in the critical section at once.
duration: 60s
protocol: {name: lock-server, nodes: 5, ttl: 2s, poll_interval: 100ms, waiters: notify}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: distributed-lock, hold: [0s, 2s]}
faults:
  - {every: 10s, until: 50s, pause: leader, for: 5s}
preconditions: [leaderships > 10]
expect:
  violations: 0
  stale_writes: "> 0"
  # The holders overwrite each other's writes.
  lost_writes: "> 0"
  violations.assumptions_broken: ">= 1"
  # A lease cannot evict a holder that is paused inside the critical section.
  anomalies.two_in_critical_section: ">= 1"
