# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: 16-comparison
title: Which approach should you choose?
description: >-
  Raft, a lease and ZooKeeper each get a timeout of 4 s, and clients that write to a database. Raft stores the
  data in its own log. With the other two, the leader writes to an external store.
warm_up: auto
duration: 30s
protocol: {name: raft, nodes: 3, timeout: 4s, pre_vote: true, check_quorum: true}
network: {latency: 2ms}
workload: {name: database-primary, rate: 2/s, work: 450ms, fenced: true}
faults:
  - {at: 3s, pause: leader, for: 20s}
preconditions: [leader_changes >= 1]
expect:
  lost_writes: 0
