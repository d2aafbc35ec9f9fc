# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: crashed-leader
title: The leader crashes
description: The leader crashes, and does not come back.
warm_up: auto
duration: 30s
protocol: {name: raft, nodes: 3, timeout: 4s, pre_vote: true, check_quorum: true}
network: {latency: 2ms}
workload: {name: external-store, rate: 2/s, work: 450ms, fenced: true}
faults:
  - {at: 1s..5s, crash: leader}
