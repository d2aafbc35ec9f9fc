# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: 01-why-a-leader
title: Why does a cluster need a leader?
description: >-
  Three servers can update one record in a database: each reads it, changes it, and writes it back. Here the
  lock server s1 has made one of them the leader, which does all the work. The timeline shows the leader as a
  thick bar.
warm_up: 0s
duration: 10s
names: {r1: database}
protocol: {name: lock-server, timeout: 3s}
network: {latency: 1ms..5ms}
workload: {name: distributed-lock, hold: [200ms, 400ms], resign: false}
preconditions: [accepted_writes >= 10]
expect:
  # Each update is written before the next one is read.
  lost_writes: 0
