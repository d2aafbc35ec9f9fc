# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: server-crash-durable
description: The lock server crashes and recovers its lock table from disk. The holder keeps its lock.
duration: 20s
protocol: {name: lock-server, ttl: 3s, poll_interval: 100ms}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: external-store, rate: 20/s}
faults:
  - {at: 8s, crash: s1, for: 500ms}
  - {at: 14s, crash: s1, for: 500ms}
preconditions: [accepted_writes >= 100]
expect:
  violations.assumptions_broken: 0
  # The holder retries a renewal for as long as its lease is valid.
  leader_changes: 0
