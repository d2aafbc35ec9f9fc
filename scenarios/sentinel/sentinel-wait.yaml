# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: sentinel-wait
description: >-
  The master and a client are partitioned from the rest. The client sends WAIT after each write, so the old
  master cannot confirm any, and no confirmed write is lost.
duration: 35s
protocol: {name: redis-sentinel, down_after_milliseconds: 5s, wait_replicas: 1}
workload: {name: database-primary, rate: 10/s, arrival: steady, clients: 1}
faults:
  - {at: 10s, partition: [[leader, c1], [others]], for: 8s}
preconditions: [leader_changes >= 1]
expect:
  lost_writes: 0
  split_brain_time: "> 10s"
