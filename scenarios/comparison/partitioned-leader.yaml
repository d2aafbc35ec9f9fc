# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: partitioned-leader
title: The leader is partitioned, but still reaches its client and the store
description: >-
  The same as crashed-leader, except that the leader keeps running. It loses contact with the other nodes and
  with any server that holds its lease or session, but can still reach its client and any external store.
warm_up: auto
duration: 15s
protocol: {name: raft, nodes: 3, timeout: 4s, pre_vote: true, check_quorum: true}
network: {latency: 2ms}
workload: {name: database-primary, clients: 1, arrival: steady, rate: 5/s, work: 100ms, fenced: true}
faults:
  - {at: 1s, partition: [leader, others]}
