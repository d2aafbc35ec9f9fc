# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: partitioned-with-drift
title: The leader is cut off, and clocks drift
description: >-
  The leader is cut off, but not from its clients or its store. Its clock is slow, and those of the
  others are fast. Drift beyond the margin of a lease, which is a setting, causes split brain. Raft's log needs no clock.
warm_up: auto
duration: 30s
protocol: {name: raft, nodes: 3, timeout: 4s, pre_vote: true, check_quorum: true}
network: {latency: 2ms}
# Far more than a working clock drifts, which is about 0.01%.
clocks: {drift: 10%}
workload: {name: database-primary, rate: 2/s, fenced: true}
faults:
  - {at: 1s..5s, partition: [leader, others]}
