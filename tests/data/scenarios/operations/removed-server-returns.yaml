# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: removed-server-returns
description: A server is removed while it is isolated. Unaware of that, it campaigns when it reconnects, and the others ignore it.
duration: 20s
protocol: {name: raft, nodes: 4, membership: single, voter_stickiness: true, check_quorum: true}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: database-primary, rate: 50/s, clients: 2}
faults:
  - {at: 5s, isolate: n4, for: 5s}
  - {at: 7s, members: {remove: n4}}
preconditions: [operations.ok >= 500]
expect:
  # If n4 was the leader, it is replaced once. By the time it reconnects it has campaigned in ever higher terms.
  # Servers with a live leader ignore its requests (Dissertation 4.2.3), so no leader is deposed.
  leader_changes: "<= 1"
