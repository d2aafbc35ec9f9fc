# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: leader-deaf
description: The leader hears nobody, but all hear its heartbeats; so nobody campaigns, and nothing is committed.
duration: 20s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 7s..9s, isolate: leader, direction: in, for: 5s}
preconditions: [detail.operations.info >= 1]
expect:
  # Raft without a check of the quorum stands still for as long as the cut lasts: a leader that gets no
  # answers goes on sending heartbeats, which keep everybody else from campaigning.
  leader_changes: 0
  detail.outages.with_majority: ">= 5s"
  # What is asked for in the first 4 s of the cut is not answered within 1 s.
  failed_writes: ">= 15%"
