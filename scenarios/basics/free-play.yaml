# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: free-play
title: Free play
description: >-
  Five nodes serve a database. Raft keeps the data in its replicated log; with a lease or a lock, the leader
  writes to an external store.
duration: 60s
protocol: {name: raft, nodes: 5}
network: {latency: 1ms..5ms}
# With a separate store, `work` keeps the leader between a read and its write, where a pause does harm.
workload: {name: database-primary, rate: 5/s, clients: 1, arrival: steady, work: 250ms}
preconditions: [operations.ok >= 1]
expect:
  # Without faults, the first leader stays in place for the whole run.
  leader_changes: 0
