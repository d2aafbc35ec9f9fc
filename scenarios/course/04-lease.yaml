# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: 04-lease
title: How does a lease work?
description: >-
  A lease is a lock with a time limit, called its TTL. Here it is a row in a database, which one node claims
  for 3 s and renews every second. The other node tries to claim it every second.
warm_up: 0s
duration: 12s
seed: 4  # any seed will do, but the messages are easier to read if n1 leads first
names: {s1: lease-db}
protocol: {name: lease, nodes: 2, timeout: 3s, poll_interval: 1s}
network: {latency: 1ms..5ms}
faults:
  - {at: 3.5s, crash: leader, for: 8s}
preconditions: [leader_changes >= 1]
expect:
  stale_leader_time: 0s
  # The last renewal is at most 1 s old, and the other node asks every second.
  election_time: [1.9s, 4.1s]
