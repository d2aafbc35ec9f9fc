# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: partitioned-with-drift
title: The leader is partitioned, and its clock runs at half speed
description: >-
  The same as partitioned-leader, except that the leader's clock runs at half speed. This is a broken clock,
  chosen to exceed the safety margins of both the lease and ZooKeeper. A healthy clock drifts by about
  0.01%.
warm_up: auto
duration: 15s
protocol: {name: raft, nodes: 3, timeout: 4s, pre_vote: true, check_quorum: true}
network: {latency: 2ms}
workload: {name: database-primary, clients: 1, arrival: steady, rate: 5/s, work: 100ms, fenced: true}
faults:
  - {at: 1s, partition: [leader, others]}
  - {at: 1s, drift: -50%, node: leader}
