# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: graceful-stop
description: Leaders receive SIGTERM and transfer leadership before they exit. Clients are barely affected.
duration: 30s
protocol: {name: raft, nodes: 3, leadership_transfer: true, pre_vote: true, check_quorum: true, voter_stickiness: true}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: database-primary, rate: 50/s, clients: 2}
faults:
  - {every: 6s, stop: leader, for: 2s}
preconditions: [leader_changes >= 3]
expect:
  # Four transfers of a few round trips each. A crash would cost an election timeout of 150 to 300 ms each time.
  availability: ">= 97%"
