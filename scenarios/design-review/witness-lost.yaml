# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: witness-lost
title: The witness is lost
description: >-
  The small third site loses power. It holds a vote of Raft or ZooKeeper, or the only database of the lease.
occurs: 4/year
lasts: 1h
duration: 42s
protocol: {name: raft, nodes: 5, timeout: 2s, pre_vote: true, check_quorum: true, priorities: 1 1 1 1 0}
network:
  regions:
    place: {n1: east, n2: east, n3: west, n4: west, n5: witness, s1: witness, s2: east, s3: west,
            c1: east, c2: west, r1: store}
    matrix:
      east: {east: 1ms, west: 70ms, witness: 30ms, store: 20ms}
      west: {west: 1ms, witness: 50ms, store: 60ms}
      witness: {store: 30ms}
workload: {name: database-primary, rate: 4/s, fenced: true}
faults:
  - {at: 2s..5s, power_off: region witness, for: 35s}
