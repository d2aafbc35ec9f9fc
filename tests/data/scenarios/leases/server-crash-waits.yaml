# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: server-crash-waits
description: The lock server restarts with an empty lock table, but waits out the longest lease before it grants a lock.
duration: 20s
protocol: {name: lock-server, ttl: 3s, poll_interval: 100ms, durable: token}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: external-store, rate: 20/s, fenced: true}
faults:
  - {at: 8s, crash: s1, for: 50ms}
preconditions: [leader_changes >= 1]
expect:
  violations.assumptions_broken: 0
  stale_leader_time: 0s
  # The cost is an outage from the end of the old lease to the end of the wait.
  gaps.claimed: 2
