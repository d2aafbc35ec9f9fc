# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: paused-leader
title: The leader pauses for 12 s, often in the middle of a write
description: >-
  The same as crashed-leader, except that the leader only pauses, as in a long garbage collection, and resumes
  after 12 s. It then sends the write that it had begun, so the lease needs fencing even without split brain.
warm_up: auto
duration: 15s
protocol: {name: raft, nodes: 3, timeout: 4s, pre_vote: true, check_quorum: true}
network: {latency: 2ms}
workload: {name: database-primary, clients: 1, arrival: steady, rate: 5/s, work: 100ms, fenced: true}
faults:
  - {at: 1s, pause: leader, for: 12s}
