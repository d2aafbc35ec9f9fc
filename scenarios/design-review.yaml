# yaml-language-server: $schema=scenario.schema.json
schema: 3
title: A year of a service in two regions
description: >-
  A small third site, the witness, breaks ties between the regions. The rates are made up.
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
incidents:
  east-lost:
    title: The east region is lost
    description: Every machine in the east loses power.
    occurs: 1/year
    lasts: 2h
    faults: [{at: 2s..5s, power_off: region east, for: 35s}]
  gc-pause:
    title: The leader pauses for 1.5 s
    description: A garbage collection stops the leader for less than its timeout.
    occurs: 1/day
    duration: 12s
    faults: [{at: 2s..5s, pause: leader, for: 1500ms}]
  host-dies:
    title: The leader's machine dies
    description: The leader's machine loses power, and does not come back.
    occurs: 12/year
    duration: 30s
    faults: [{at: 2s..5s, power_off: leader}]
  link-cut:
    title: East and west cannot reach each other
    description: The link between the two main regions fails. Both still reach the witness and the store.
    occurs: 4/year
    lasts: 10min
    faults: [{at: 2s..5s, partition: [region east, region west], for: 35s}]
  west-lost:
    title: The west region is lost
    description: Every machine in the west loses power.
    occurs: 1/year
    lasts: 2h
    faults: [{at: 2s..5s, power_off: region west, for: 35s}]
  witness-lost:
    title: The witness is lost
    description: >-
      The small third site loses power. It holds a vote of Raft or ZooKeeper, or the only database of the lease.
    occurs: 4/year
    lasts: 1h
    faults: [{at: 2s..5s, power_off: region witness, for: 35s}]
