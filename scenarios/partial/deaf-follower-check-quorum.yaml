# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: deaf-follower-check-quorum
description: A follower hears nobody and is heard; the others stick to their leader and ignore its terms.
duration: 18s
# As in etcd, where CheckQuorum is both: the leader steps down, and voters stick to a leader that they hear.
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms, check_quorum: true, voter_stickiness: true}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, isolate: n2, direction: in, for: 10s}
preconditions: [detail.elections >= 1]
expect:
  # Only when it hears again, at 13 s, does its term depose the leader, once.
  detail.highest_term: ">= 33"
  detail.elections: 1..2
  detail.outages.system.longest: < 2s
liveness: {heal_at: 14s, within: 4s}
