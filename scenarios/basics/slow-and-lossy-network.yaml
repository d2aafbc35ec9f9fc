# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: slow-and-lossy-network
title: The network is slow, and then loses packets
description: >-
  For 5 s every message is slow, and later some are lost. Heartbeats still arrive well within the timeout, so
  the leader keeps its role, but the slow network makes its clients wait too long.
warm_up: auto
duration: 20s
protocol: {name: raft, nodes: 3, timeout: 2s, heartbeat_interval: 200ms}
network: {latency: 20ms, jitter: 5ms}
workload: {name: database-primary, rate: 4/s}
faults:
  - {at: 2s, latency: 300ms..500ms, for: 5s}
  - {at: 12s, loss: 2%, for: 5s}
preconditions: [outages >= 1]
expect:
  # An election takes a silence of 2 s, which is about ten heartbeats in a row.
  leader_changes: 0
