# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: 07-partition
title: What if the leader is partitioned?
description: >-
  In a network partition, nodes keep running but cannot reach each other. To the followers, a partitioned
  leader looks exactly like one that has crashed. Here the data is in Raft's replicated log, where a write is
  committed (made final) once a majority has stored it.
warm_up: 0s
duration: 16s
protocol: {name: raft, nodes: 5, timeout: 1s}
network: {latency: 1ms..5ms}
workload: {name: database-primary, rate: 10/s}
faults:
  - {at: 5.5s, partition: [leader, others], for: 8s}
preconditions: [leader_changes >= 1]
expect:
  # Two nodes believe that they lead, but the old one has no majority with which to commit.
  stale_leader_time: "> 0s"
  split_brain_time: 0s
  lost_writes: 0
