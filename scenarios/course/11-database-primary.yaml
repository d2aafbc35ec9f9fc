# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: 11-database-primary
title: What does a pause do to a database?
description: >-
  Clients send their updates to the primary, which holds a lease. It reads a row from shared storage, changes it, and
  writes it back. The clients rely on every update that it has acknowledged.
warm_up: 0s
duration: 16s
names: {s1: lease-db, r1: storage}
protocol: {name: lease, timeout: 3s}
network: {latency: 100us..500us}
workload: {name: database-primary, rate: 10/s, clients: 1, arrival: steady, keys: 5, work: 200ms}
faults:
  - {at: 5.25s, pause: leader, for: 6s}
preconditions: [leader_changes >= 1]
expect:
  # An update takes longer than the gap between two, so the pause interrupts one.
  anomalies.updates_overwritten: ">= 1"
  stale_writes: ">= 1"
  lost_writes: ">= 1"
