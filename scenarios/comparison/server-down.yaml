# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: server-down
title: The leading server, or the only database, is down
description: >-
  Raft's leader, the lease's only database or the leader of ZooKeeper's three servers is down for 20 s.
  A majority carries on, and a single database cannot.
warm_up: auto
duration: 30s
protocol: {name: raft, nodes: 3, timeout: 4s, pre_vote: true, check_quorum: true}
network: {latency: 2ms}
workload: {name: database-primary, rate: 2/s, fenced: true}
faults:
  - {at: 1s..5s, crash: service leader, for: 20s}
