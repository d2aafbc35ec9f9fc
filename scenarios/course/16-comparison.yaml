# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: 16-comparison
title: Which approach should you choose?
description: >-
  Raft, a lease and ZooKeeper each get a timeout of 4 s, and elect a leader that writes to a separate store with
  fencing tokens. Raft can also keep the data in its own log. Here it has pre-vote, and CheckQuorum, with which a
  leader that is cut off steps down.
warm_up: auto
duration: 30s
protocol: {name: raft, nodes: 3, timeout: 4s, pre_vote: true, check_quorum: true}
network: {latency: 2ms}
workload: {name: external-store, rate: 2/s, work: 450ms, fenced: true}
faults:
  - {at: 3s, pause: leader, for: 20s}
preconditions: [leader_changes >= 1]
expect:
  # The store has seen the successor's token before the old leader wakes up.
  stale_writes: 0
