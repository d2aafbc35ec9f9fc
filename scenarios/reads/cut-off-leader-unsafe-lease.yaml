# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: cut-off-leader-unsafe-lease
description: >-
  A partitioned leader serves stale reads until CheckQuorum makes it step down, even with perfect clocks. This
  is the option ReadOnlyLeaseBased in etcd's Raft library, which the etcd server does not use.
warm_up: 0s  # the seed below was chosen for these exact times
duration: 12s
seed: 2  # whether a read is stale depends on when CheckQuorum comes due; it is in about a fifth of the seeds
protocol:
  name: raft
  nodes: 3
  election_timeout: 1s..2s
  heartbeat_interval: 100ms
  pre_vote: true
  check_quorum: true
  voter_stickiness: true
  reads: unsafe_lease
network: {latency: 1ms..5ms}
workload: {name: database-primary, rate: 60/s, clients: 2, reads: 70%, keys: 1}
faults:
  - {at: 5s, partition: [[leader, c1], [others, c2]], for: 4s}
preconditions: [leader_changes >= 1]
expect:
  # The leader is replaced one election timeout after its last heartbeat at the earliest, which is 0.9 s after the
  # partition, and steps down after two timeouts at the latest. It may therefore serve stale reads for 1.1 s.
  stale_leader_time: < 1.15s
  stale_reads: ">= 1"
