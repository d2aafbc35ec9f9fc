# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: cut-off-leader-lease
description: A partitioned leader answers reads until its lease expires. No new leader is elected before then.
duration: 12s
protocol:
  name: raft
  nodes: 3
  election_timeout: [1s, 1900ms]
  heartbeat_interval: 100ms
  pre_vote: true
  check_quorum: true
  voter_stickiness: true
  reads: lease
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: database-primary, rate: 60/s, clients: 2, reads: 70%, keys: 1}
faults:
  - {at: 5s, partition: [[leader, c1], [others, c2]], for: 4s}
preconditions: [leader_changes >= 1]
expect:
  # The old leader may overlap with its successor for up to 11 heartbeats, but its lease expired before the election.
  stale_leader_time: < 1.15s
