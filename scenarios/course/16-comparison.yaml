# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: 16-comparison
title: Which approach should you choose?
description: >-
  Here a database gets its primary from a lease of 4 s. It could also use etcd, ZooKeeper or a database row, which is
  a lease kept in an SQL table, each with the same timeout. Or it could run Raft itself, with a timeout of 1 to 2 s.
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
