# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: west-lost
title: The west region is lost
description: >-
  Every machine in the west loses power.
occurs: 1/year
lasts: 2h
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
  - {at: 2s..5s, power_off: region west, for: 35s}
