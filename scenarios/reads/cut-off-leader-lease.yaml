# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: cut-off-leader-lease
description: A leader that is cut off answers reads until its lease is over, and nobody is elected before that.
duration: 12s
protocol:
  name: raft
  nodes: 3
  tick: 100ms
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
  # It still thinks that it leads for up to 11 ticks while another one leads; its lease was over before that one was elected.
  detail.overlaps.longest: < 1.15s
