# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: clock-drift
description: Clocks run up to 5% fast or slow. Raft's timeouts have enough margin for that.
duration: 20s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
clocks: {drift: {n1: 5%, n2: -5%, n3: 5%, n4: -5%, n5: 0%}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 8s..12s, crash: leader, for: 3s}
preconditions: [leader_changes >= 1]
expect:
  # Heartbeats come at least every 53 ms, and the shortest timeout is 142 ms: only the crash forces a change.
  leader_changes: 1
  # Five timeouts of 300 ms on a clock that is 5 % slow; see initial-election.
  election_time: < 1.6s
