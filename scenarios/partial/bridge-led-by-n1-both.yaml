# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: bridge-led-by-n1-both
description: Two halves see each other through n3 only, and the leader is in a half; with pre-vote and CheckQuorum nobody minds.
duration: 18s
# As in etcd, where CheckQuorum is both: the leader steps down, and voters stick to a leader that they hear.
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms, pre_vote: true, check_quorum: true, voter_stickiness: true}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, bridge: n3, for: 10s}
preconditions: [detail.elections >= 1]
expect:
  # Its half and n3 are the leader's majority.
  # Whoever hears the leader refuses, and the rest are too few.
  detail.elections: 1
  detail.highest_term: 1
liveness: {heal_at: 14s, within: 4s}
