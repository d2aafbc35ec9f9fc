# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: 13-distributed-lock
title: What does a pause do to a distributed lock?
description: >-
  A lock admits one node at a time to a critical section, in which it edits a file. A distributed lock must also
  expire, here after 3 s, or a crashed holder would block the others forever. So it is really a lease.
warm_up: 0s
duration: 16s
names: {s1: lock-server, r1: file}
protocol: {name: lock-server, timeout: 3s}
network: {latency: 100us..500us}
workload: {name: distributed-lock, hold: [1s, 1s], gap: 1ms, resign: false}
faults:
  - {at: 5.25s, pause: leader, for: 6s}
preconditions: [leader_changes >= 1]
expect:
  # The holder is nearly always in the critical section, and stays there while it is paused.
  anomalies.two_in_critical_section: ">= 1"
  stale_writes: ">= 1"
  lost_writes: ">= 1"
