# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: chain-both
description: In a cluster of three, the link between the leader and one follower fails. With pre-vote and CheckQuorum the leader stays.
duration: 27s
# etcd's CheckQuorum combines two settings: a leader without a quorum steps down, and followers with a live leader
# ignore vote requests.
protocol: {name: raft, nodes: 3, election_timeout: [500ms, 1s], heartbeat_interval: 100ms, pre_vote: true, check_quorum: true, voter_stickiness: true}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 2s, partition: [[n1], [n3]], for: 20s, description: n2 hears both}
preconditions: [leaderships >= 1]
expect:
  leader_changes: 0
  highest_term: 1
liveness: {heal_at: 23s, within: 4s}
