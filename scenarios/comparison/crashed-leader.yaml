# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: crashed-leader
title: The leader crashes
description: >-
  The leader crashes and does not come back. This is the baseline from which the other scenarios of the
  comparison are derived. The timeout of 4 s also sets ZooKeeper's tick to 266 ms. With its default tick of
  2 s, ZooKeeper loses most of its lead over Raft.
warm_up: auto
duration: 15s
protocol: {name: raft, nodes: 3, timeout: 4s, pre_vote: true, check_quorum: true}
network: {latency: 2ms}
workload: {name: database-primary, clients: 1, arrival: steady, rate: 5/s, work: 100ms, fenced: true}
faults:
  - {at: 1s, crash: leader}
