# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: mute-leader-both
description: The same with pre-vote and CheckQuorum; voters stick to a leader only as long as they hear it.
duration: 18s
# As in etcd, where CheckQuorum is both: the leader steps down, and voters stick to a leader that they hear.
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
  detail.overlaps.longest: < 100ms
  detail.outages.system.longest: < 2s
liveness: {heal_at: 14s, within: 4s}
