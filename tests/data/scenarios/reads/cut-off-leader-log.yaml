# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: cut-off-leader-log
description: A partitioned leader answers no reads, because each read is a log entry that must reach a majority.
duration: 12s
protocol:
  name: raft
  nodes: 3
  election_timeout: [1s, 1900ms]
  heartbeat_interval: 100ms
  pre_vote: true
  check_quorum: true
  voter_stickiness: true
  reads: log
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: database-primary, rate: 60/s, clients: 2, reads: 70%, keys: 1}
faults:
  - {at: 5s, partition: [[leader, c1], [others, c2]], for: 4s}
preconditions: [leader_changes >= 1]
expect:
  # The old leader may overlap with its successor for up to 11 heartbeats, but it commits nothing.
  stale_leader_time: < 1.15s
