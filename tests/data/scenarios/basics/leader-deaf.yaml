# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: leader-deaf
description: The leader can send but not receive. Its heartbeats prevent an election, and nothing is committed.
duration: 20s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 7s..9s, isolate: leader, direction: in, for: 5s}
preconditions: [operations.info >= 1]
expect:
  # Without CheckQuorum, Raft makes no progress until the partition heals: the leader gets no replies but keeps
  # sending heartbeats, which prevent the followers from campaigning.
  leader_changes: 0
  gaps.with_majority: ">= 5s"
  # Requests made in the first 4 s of the partition time out after 1 s.
  failed_writes: ">= 15%"
