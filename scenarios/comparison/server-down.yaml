# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: server-down
title: The leading server, or the only database, is down
description: Raft's leader, the lease's only database or the leader of ZooKeeper's three servers is down for 20 s.
warm_up: auto
duration: 30s
protocol: {name: raft, nodes: 3, timeout: 4s, pre_vote: true, check_quorum: true}
network: {latency: 2ms}
workload: {name: external-store, rate: 2/s, work: 450ms, fenced: true}
faults:
  - {at: 1s..5s, crash: service leader, restart_after: 20s}
