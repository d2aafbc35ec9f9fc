# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: re-election
description: The leader is isolated and comes back; then the two others are isolated, and come back (TestReElection).
duration: 11s
protocol: {name: raft, nodes: 3, election_timeout: [300ms, 600ms], heartbeat_interval: 100ms}
network: {latency: {uniform: [100us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 1s, isolate: leader, for: 2s}
  - {at: 4s, partition: [[n1], [n2], [n3]], for: 2s, description: nobody has a quorum}
preconditions: [leader_changes >= 1]
expect:
  # No leader can be elected while every server is isolated. That is the only long outage without a majority.
  gaps.no_majority: ">= 1900ms"
  stale_leader_time: "> 0s"
liveness: {heal_at: 6s, within: 4s}
