# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: flapping-follower-both
description: The link between the leader and a follower flaps. With pre-vote and CheckQuorum the leader stays.
duration: 18s
# etcd's CheckQuorum combines two settings: a leader without a quorum steps down, and followers with a live leader
# ignore vote requests.
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms, pre_vote: true, check_quorum: true, voter_stickiness: true}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, flap: {between: [n1, n2], up: 150ms, down: 400ms}, for: 10s}
preconditions: [leaderships >= 1]
expect:
  # Servers that receive heartbeats reject pre-votes, and the rest are not a majority.
  leader_changes: 0
  highest_term: 1
liveness: {heal_at: 14s, within: 4s}
