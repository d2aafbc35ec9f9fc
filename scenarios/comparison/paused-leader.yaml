# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: paused-leader
title: The leader is paused
description: >-
  The leader is paused for 20 s, usually between checking that it leads and writing. No election can
  stop that write, so a store needs fencing. Raft's own log refuses it.
warm_up: auto
duration: 30s
protocol: {name: raft, nodes: 3, timeout: 4s, pre_vote: true, check_quorum: true}
network: {latency: 2ms}
workload: {name: database-primary, rate: 2/s, work: 450ms, fenced: true}
faults:
  - {at: 1s..5s, pause: leader, for: 20s}
