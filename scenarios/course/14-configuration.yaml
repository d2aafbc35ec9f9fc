# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: 14-configuration
title: What does a partition do to a configuration service?
description: >-
  The leader numbers each configuration, saves it in a registry, and pushes it over TCP to the subscribers c1 to c3.
  Raft elects that leader, but the configurations do not go through its log.
warm_up: 0s
duration: 16s
names: {r1: registry}
protocol: {name: raft, nodes: 3, timeout: 1s}
network: {latency: 100us..500us}
workload: {name: config-updates, interval: 500ms}
faults:
  - {at: 5.5s, partition: [[leader], [others, c1, c2]], for: 5s}
preconditions: [leader_changes >= 1]
expect:
  # TCP delivers what the old leader pushed to c1 and c2 once the partition has healed.
  anomalies.older_after_newer: ">= 1"
  stale_writes: ">= 1"
  split_brain_time: "> 0s"
