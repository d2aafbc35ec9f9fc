# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: bridge-led-by-n5-both
description: Two halves are connected only through n3, and n5 leads from one half. With pre-vote and CheckQuorum it stays.
duration: 18s
# etcd's CheckQuorum combines two settings: a leader without a quorum steps down, and followers with a live leader
# ignore vote requests.
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms, pre_vote: true, check_quorum: true, voter_stickiness: true}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 0s, campaign: n5}
  - {at: 3s, bridge: n3, for: 10s}
preconditions: [leaderships >= 1]
expect:
  # n3 and either half form a majority. Servers that receive heartbeats reject pre-votes, and the rest are not a
  # majority.
  leader_changes: 0
  highest_term: 1
liveness: {heal_at: 14s, within: 4s}
