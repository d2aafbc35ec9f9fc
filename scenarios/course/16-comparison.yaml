# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: 16-comparison
title: Which approach should you choose?
description: >-
  The same database can get its primary from Raft, etcd, ZooKeeper, a database row or a lease. Raft keeps the data in
  its own log, and times out after 1 to 2 s. The others only elect a node, which writes to a separate store, and they
  time out after 4 s.
duration: 24s
protocol: {name: lock-server, ttl: 4s, poll_interval: 250ms}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: database-primary, rate: 10/s, clients: 1, arrival: steady, work: 150ms}
faults:
  - {at: 7s, crash: leader, restart_after: 10s}
preconditions: [leader_changes >= 1]
expect:
  # A crashed leader writes nothing more, and the store keeps what it has acknowledged.
  lost_writes: 0
