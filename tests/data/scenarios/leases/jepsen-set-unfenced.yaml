# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: jepsen-set-unfenced
description: Jepsen's set test under a lock, with the set in memory. A holder that resumes from a pause overwrites what others added.
duration: 60s
protocol: {name: lock-server, nodes: 5, ttl: 2s, poll_interval: 100ms, waiters: notify}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: distributed-lock, hold: [0s, 2s]}
faults:
  - {every: 10s, until: 50s, pause: leader, for: 5s}
preconditions: [leaderships > 10, stale_leader_time > 0s]
expect:
  violations: 0
  stale_writes: "> 0"
  lost_writes: ">= 1"
  anomalies.two_in_critical_section: ">= 1"
