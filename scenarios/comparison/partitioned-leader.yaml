# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: partitioned-leader
title: The leader is isolated
description: >-
  The leader reaches nobody for 15 s. TCP delivers its last write when the network heals, so a store
  needs fencing even if the leader steps down in time.
warm_up: auto
duration: 30s
protocol: {name: raft, nodes: 3, timeout: 4s, pre_vote: true, check_quorum: true}
network: {latency: 2ms}
workload: {name: database-primary, rate: 2/s, work: 450ms, fenced: true}
faults:
  - {at: 1s..5s, isolate: leader, for: 15s}
