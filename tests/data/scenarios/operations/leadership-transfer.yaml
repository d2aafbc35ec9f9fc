# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: leadership-transfer
description: An admin command transfers leadership every 5 s. Each transfer costs a few round trips instead of an election timeout.
duration: 30s
protocol: {name: raft, nodes: 5, leadership_transfer: true, pre_vote: true, check_quorum: true, voter_stickiness: true}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: database-primary, rate: 50/s, clients: 2}
faults:
  - {every: 5s, transfer: leader}
preconditions: [leader_changes >= 4]
expect:
  # Each of the five transfers is five messages of at most 5 ms: TimeoutNow, a vote request, a vote, an entry and
  # its acknowledgement. The first election adds up to two timeouts (0.6 s).
  availability: ">= 97%"
  leader_changes: "<= 6"
