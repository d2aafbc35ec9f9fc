# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: jepsen-set-guarded
description: Jepsen's set test under a lock, with each write guarded by the lock's version. No update is lost.
duration: 60s
protocol: {name: lock-server, nodes: 5, ttl: 2s, poll_interval: 100ms, waiters: notify}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: distributed-lock, hold: [0s, 2s], fenced: true}
faults:
  - {every: 10s, until: 50s, pause: leader, for: 5s}
preconditions: [leaderships > 10, stale_leader_time > 0s]
expect:
  violations.stale_write: 0
