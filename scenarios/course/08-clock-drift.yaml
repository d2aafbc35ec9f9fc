# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: 08-clock-drift
title: What if the clock of a lease holder is slow?
description: >-
  The holder of a 3 s lease is partitioned from the lease server, but can still reach the store. It cannot
  renew the lease, so it stops by itself just before the server gives the lease away. The holder and the
  server each measure the 3 s on their own clock.
warm_up: 0s
duration: 16s
names: {s1: lease-db}
protocol: {name: lease, timeout: 3s}
network: {latency: 1ms..5ms}
workload: {name: external-store, rate: 10/s}
faults:
  - {at: 5.5s, partition: [leader, others], for: 8s}
  - {at: 2s, drift: -25%, node: leader, for: 8s}
preconditions: [leader_changes >= 1]
expect:
  # 3 s on the slow clock are 4 s. The successor acquires the lease after 3 s and at most one poll.
  split_brain_time: [0.8s, 1s]
  stale_writes: ">= 1"
