# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: graceful-stop
description: Leaders are told to end (SIGTERM) and hand their leadership over first; the clients hardly notice.
duration: 30s
protocol: {name: raft, nodes: 3, leadership_transfer: true, pre_vote: true, check_quorum: true, voter_stickiness: true}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: database-primary, rate: 50/s, clients: 2}
faults:
  - {every: 6s, stop: leader, restart_after: 2s}
preconditions: [leader_changes >= 3]
expect:
  # As for a transfer, four times; a crash instead would cost an election timeout of 150 to 300 ms each.
  availability: ">= 97%"
