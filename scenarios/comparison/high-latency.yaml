# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: high-latency
title: The leader crashes on a slow network
description: >-
  The same as crashed-leader, except that every message takes 100 ms instead of 2 ms. Every protocol is
  down for longer. The slower round trips add less to an election than it varies between seeds.
warm_up: auto
duration: 15s
protocol: {name: raft, nodes: 3, timeout: 4s, pre_vote: true, check_quorum: true}
network: {latency: 100ms}
workload: {name: database-primary, clients: 1, arrival: steady, rate: 5/s, work: 100ms, fenced: true}
faults:
  - {at: 1s, crash: leader}
