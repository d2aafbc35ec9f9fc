# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: removed-server-returns
description: A server that was removed while it was cut off does not know so, and campaigns when it is back; nobody listens.
duration: 20s
protocol: {name: raft, nodes: 4, membership: single, voter_stickiness: true, check_quorum: true}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: database-primary, rate: 50/s, clients: 2}
faults:
  - {at: 5s, isolate: n4, for: 5s}
  - {at: 7s, members: {remove: n4}}
preconditions: [detail.operations.ok >= 500]
expect:
  # If n4 led, another one is elected. When it is back it has campaigned at ever higher terms, which those who hear
  # their leader ignore (Dissertation 4.2.3): no leader falls for it.
  leader_changes: "<= 1"
