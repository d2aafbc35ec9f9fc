# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: cut-off-leader-read-index
description: A partitioned leader answers no reads, because no majority confirms its leadership (ReadIndex).
warm_up: 0s  # the same times as in cut-off-leader-unsafe-lease
duration: 12s
protocol:
  name: raft
  nodes: 3
  election_timeout: 1s..2s
  heartbeat_interval: 100ms
  pre_vote: true
  check_quorum: true
  voter_stickiness: true
  reads: read_index
network: {latency: 1ms..5ms}
workload: {name: database-primary, rate: 60/s, clients: 2, reads: 70%, keys: 1}
faults:
  - {at: 5s, partition: [[leader, c1], [others, c2]], for: 4s}
preconditions: [leader_changes >= 1]
expect:
  # The old leader may overlap with its successor for up to 1.1 s, but it answers no reads in that time.
  stale_leader_time: < 1.15s
