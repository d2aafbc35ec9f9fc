# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: deaf-follower-check-quorum
description: A follower can send but not receive. With CheckQuorum the others keep their leader and ignore its vote requests.
duration: 18s
# etcd's CheckQuorum combines two settings: a leader without a quorum steps down, and followers with a live leader
# ignore vote requests.
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms, check_quorum: true, voter_stickiness: true}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, isolate: n2, direction: in, for: 10s}
preconditions: [leaderships >= 1]
expect:
  # The follower's term deposes the leader only once, when it receives messages again at 13 s.
  highest_term: ">= 33"
  # The first winner of that election may be replaced before it commits anything, within the same outage.
  outages: 0..1
  longest_outage: < 2s
liveness: {heal_at: 14s, within: 4s}
