# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: two-leaves-check-quorum
description: Two servers each reach a different member of a clique of three, and one of them cannot reach the leader. With CheckQuorum the leader is deposed only after the heal.
duration: 27s
# etcd's CheckQuorum combines two settings: a leader without a quorum steps down, and followers with a live leader
# ignore vote requests.
protocol: {name: raft, nodes: 5, election_timeout: [500ms, 1s], heartbeat_interval: 100ms, check_quorum: true, voter_stickiness: true}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n3}
  # n1, n2 and n3 are fully connected. n4 reaches only n2, and n5 only n3.
  - {at: 2s, partition: [[n4], [n1, n3, n5]], for: 20s}
  - {at: 2s, cut: {from: n5, to: [n1, n2]}, for: 20s}
  - {at: 2s, cut: {from: [n1, n2], to: n5}, for: 20s}
preconditions: [leaderships >= 1]
expect:
  # Howard and Abraham, 2020, first example. n4's term keeps rising during the partition.
  highest_term: ">= 15"
  # When the links heal, the higher term of n4 may depose the leader. The other three ignore n4 at first, and can
  # elect a successor in a low term, which is deposed too (seed 57). Then a majority knows the higher term.
  leader_changes: 0..2
liveness: {heal_at: 23s, within: 4s}
