# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: learners-first
description: Two servers join as learners and are promoted to voters once they have caught up. Then a voter is removed.
duration: 20s
protocol: {name: raft, nodes: 5, voters: 3, membership: single, pre_vote: true, check_quorum: true, voter_stickiness: true}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: database-primary, rate: 50/s, clients: 2}
faults:
  - {at: 5s, members: {learners: [n4, n5]}}
  - {at: 8s, members: {voters: [n4, n5]}}
  - {at: 12s, members: {remove: a follower}}
  - {at: 15s, crash: a follower, for: 3s}
preconditions: [operations.ok >= 500]
expect:
  # None of these changes affects the leader.
  leader_changes: 0
  availability: ">= 96%"
