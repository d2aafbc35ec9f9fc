# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: jepsen-mutex
description: Jepsen's lock test, mutex; with pauses of 5 s and a TTL of 2 s two are in the critical section at once.
duration: 60s
protocol: {name: lock-server, nodes: 5, ttl: 2s, poll_interval: 100ms, waiters: notify}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: distributed-lock, hold: [0s, 2s]}
faults:
  - {every: 10s, until: 50s, pause: leader, for: 5s}
preconditions: [leader_changes >= 10]
expect:
  detail.violations: 0
  stale_writes: "> 0"
  # Each overwrites what another holder has written.
  lost_writes: "> 0"
  detail.violations.assumptions_broken: ">= 1"
  # A lock that is a lease excludes nobody who stands still inside.
  detail.anomalies.two_in_critical_section: ">= 1"
