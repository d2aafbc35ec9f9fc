# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: cut-off-leader-log
description: A leader that is cut off answers no read, since each needs an entry that a majority has.
duration: 12s
protocol:
  name: raft
  nodes: 3
  tick: 100ms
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
  # It still thinks that it leads for up to 11 ticks while another one leads, but it commits nothing.
  detail.overlaps.longest: < 1.15s
