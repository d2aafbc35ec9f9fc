# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: server-down
title: Raft's leader, the lease's server or ZooKeeper's leading server is down for 12 s
description: >-
  The server that decides who leads crashes, and restarts after 12 s. For Raft that is the leader itself.
  For the lease it is the only database, and for ZooKeeper it is the leader of the three servers. Losing
  one of the other two would disturb only the clients that are connected to it.
warm_up: auto
duration: 15s
protocol: {name: raft, nodes: 3, timeout: 4s, pre_vote: true, check_quorum: true}
network: {latency: 2ms}
workload: {name: database-primary, clients: 1, arrival: steady, rate: 5/s, work: 100ms, fenced: true}
faults:
  - {at: 1s, crash: service leader, for: 12s}
