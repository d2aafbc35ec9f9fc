# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: 06-crashes
title: How many crashes can a cluster survive?
description: >-
  Three nodes run Raft. The first leader has crashed and stays down for 12 s, and the other two nodes have elected a
  successor.
warm_up: 0s
duration: 24s
protocol: {name: raft, nodes: 3, timeout: 1s}
network: {latency: 1ms..5ms}
workload: {name: database-primary, rate: 10/s}
faults:
  - {at: 4s, crash: leader, for: 12s}
  - {at: 10s, crash: leader, for: 11s}
preconditions: [leader_changes >= 1]
expect:
  # Two of three nodes are down from 10 s to 16 s.
  downtime: ">= 6s"
  lost_writes: 0
