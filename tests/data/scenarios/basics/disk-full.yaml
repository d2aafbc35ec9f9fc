# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: disk-full
description: The leader's disk fills up. The process dies at its next write, and a new leader is elected.
duration: 20s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 8s, disk: {of: leader, full: true}, for: 4s}
  - {at: 14s, restart: all}
preconditions: [leader_changes >= 1]
expect:
  leader_changes: 1
  # At 50 writes/s the leader writes, and dies, within 200 ms. A normal election follows; see initial-election.
  election_time: < 1.7s
  gaps.no_majority: 0s
