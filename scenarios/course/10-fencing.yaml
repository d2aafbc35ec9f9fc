# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: 10-fencing
title: What does a fencing token change?
description: >-
  A paused leader resumes and writes (the red line), although it has been replaced. With fencing, each new
  leader gets a higher number, called its token, and sends it along with every request.
warm_up: 0s
duration: 16s
names: {s1: lease-db}
protocol: {name: lease, timeout: 3s}
network: {latency: 1ms..5ms}
workload: {name: external-store, rate: 2/s, work: 499ms, fenced: true}
faults:
  - {at: 5.25s, pause: leader, for: 6s}
preconditions: [rejected_writes >= 1]
expect:
  # The store has seen the successor's token before the old leader wakes up.
  stale_writes: 0
