# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: 15-rate-limiter
title: What does a partition do to a rate limiter?
description: >-
  The leader lets five requests a second through to a backend, and refuses the rest. Raft elects it, but for speed it
  reads the backend's count only once, and then counts in its own memory. Two clients each send more than the limit.
warm_up: 0s
duration: 16s
names: {r1: backend}
protocol: {name: raft, nodes: 3, timeout: 1s}
network: {latency: 1ms..5ms}
workload: {name: rate-limiter, limit: 5, rate: 20/s}
faults:
  - {at: 5.5s, partition: [[leader, c1], [others, c2]], for: 8s}
preconditions: [leader_changes >= 1]
expect:
  # Each side has a client and a leader, which admits the whole limit.
  anomalies.admitted_over_limit: ">= 1"
  stale_writes: ">= 1"
  split_brain_time: "> 0s"
