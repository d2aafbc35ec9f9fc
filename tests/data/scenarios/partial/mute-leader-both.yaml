# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: mute-leader-both
description: The leader can receive but not send. Pre-vote and CheckQuorum do not prevent its replacement, since its heartbeats have stopped.
duration: 18s
# etcd's CheckQuorum combines two settings: a leader without a quorum steps down, and followers with a live leader
# ignore vote requests.
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms, pre_vote: true, check_quorum: true, voter_stickiness: true}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, isolate: n1, direction: out, for: 10s}
preconditions: [leader_changes >= 1]
expect:
  # The others time out within 300 ms; the new leader's first message reaches the old one within 5 ms of its election.
  stale_leader_time: < 100ms
  longest_outage: < 2s
liveness: {heal_at: 14s, within: 4s}
