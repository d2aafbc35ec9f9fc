# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: partitioned-leader
title: The leader is cut off, but not from its store
description: The leader reaches its store or its clients, but no other node or server.
warm_up: auto
duration: 30s
protocol: {name: raft, nodes: 3, timeout: 4s, pre_vote: true, check_quorum: true}
network: {latency: 2ms}
workload: {name: external-store, rate: 2/s, work: 450ms, fenced: true}
faults:
  - {at: 1s..5s, partition: [leader, others]}
