# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: 09-pause
title: Can a timeout protect against a pause?
description: >-
  A careful leader checks that its lease of 3 s is still valid, then prepares a write, and then sends it to the store.
  But a process can freeze at any moment, for a garbage collection or while its virtual machine is moved.
warm_up: 0s
duration: 16s
protocol: {name: lease, timeout: 3s}
network: {latency: 1ms..5ms}
workload: {name: external-store, rate: 2/s, work: 499ms}
faults:
  - {at: 5.25s, pause: leader, for: 6s}
preconditions: [leader_changes >= 1]
expect:
  # The leader is nearly always between a check and its write, and the pause outlasts the lease.
  stale_writes: 1
