# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: high-latency
title: The leader crashes on a slow network
description: >-
  The leader crashes, and every message is slow, as between continents. An election takes a few round
  trips, which matter only if the timeout is not much longer.
warm_up: auto
duration: 30s
protocol: {name: raft, nodes: 3, timeout: 4s, pre_vote: true, check_quorum: true}
network: {latency: 100ms}
workload: {name: database-primary, rate: 2/s, fenced: true}
faults:
  - {at: 1s..5s, crash: leader}
