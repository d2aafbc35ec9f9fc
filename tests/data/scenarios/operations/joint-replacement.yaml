# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: joint-replacement
description: Three servers are replaced by three others in one joint-consensus change. The old ones are then shut down.
duration: 20s
protocol: {name: raft, nodes: 6, voters: 3, membership: joint, pre_vote: true, snapshot_entries: 100}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: database-primary, rate: 50/s, clients: 2, deadline: 2s}
faults:
  - {at: 6s, members: {voters: [n4, n5, n6], remove: [n1, n2, n3]}}
  - {at: 10s, crash: [n1, n2, n3]}
preconditions: [leader_changes >= 1]
expect:
  # The old leader leads until C_new is committed, and then steps down (Raft 6). That costs one election of at most
  # 0.7 s, in addition to the initial one. Crashing the removed servers costs nothing.
  availability: ">= 92%"
