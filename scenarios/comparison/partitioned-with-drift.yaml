# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: partitioned-with-drift
title: The leader is cut off, and clocks drift
description: The leader is cut off, but not from its store. Its clock is slow, and those of the others are fast.
warm_up: auto
duration: 30s
protocol: {name: raft, nodes: 3, timeout: 4s, pre_vote: true, check_quorum: true}
network: {latency: 2ms}
# Far more than a working clock drifts, which is about 0.01%.
clocks: {drift: 10%}
workload: {name: external-store, rate: 2/s, work: 450ms, fenced: true}
faults:
  - {at: 1s..5s, partition: [leader, others]}
