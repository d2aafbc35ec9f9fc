# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: two-leaves-check-quorum
description: Two servers hang on different members of a clique, whose leader one of them does not hear; their neighbours stick to the leader; it is deposed once, when the cut heals.
duration: 27s
# As in etcd, where CheckQuorum is both: the leader steps down, and voters stick to a leader that they hear.
protocol: {name: raft, nodes: 5, election_timeout: [500ms, 1s], heartbeat_interval: 100ms, check_quorum: true, voter_stickiness: true}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n3}
  # n4 hears n2 only, n5 hears n3 only; n1, n2 and n3 hear each other.
  - {at: 2s, partition: [[n4], [n1, n3, n5]], for: 20s}
  - {at: 2s, cut: {from: n5, to: [n1, n2]}, for: 20s}
  - {at: 2s, cut: {from: [n1, n2], to: n5}, for: 20s}
preconditions: [detail.elections >= 1]
expect:
  # Howard and Abraham, 2020, first example.
  # n4 counts up on its own meanwhile.
  detail.highest_term: ">= 15"
  # When the links heal, the higher term of n4 may depose the leader.
  detail.unforced_changes: 0..1
  detail.elections: 1..2
liveness: {heal_at: 23s, within: 4s}
