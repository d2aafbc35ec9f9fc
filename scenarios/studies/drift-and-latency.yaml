# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: drift-and-latency
title: The leader is cut off from its peers
description: >-
  Three copies of a service elect a leader, which writes to a store. A partition cuts the leader off from everything
  but that store.
duration: 25s
protocol: {name: zookeeper, nodes: 3}
network: {latency: 2ms}
workload: {name: external-store, rate: 5/s}
faults:
  # Vary faults.0.clock.rate to slow the leader's clock.
  - {at: 7s..8s, clock: {of: leader, rate: 0%}}
  - {at: 10s..13s, partition: [[leader], [others]]}
preconditions: [leader_changes >= 1]
expect:
  # The client stops leading after two thirds of its session timeout, before the session can expire.
  split_brain_time: 0s
