# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: quorum-loss-pre-vote
description: The leader and everybody else hear one follower only; that one hears the leader, refuses and never asks, so that nobody leads until the cut heals.
duration: 27s
protocol: {name: raft, nodes: 5, election_timeout: [500ms, 1s], heartbeat_interval: 100ms, pre_vote: true}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 2s, partition: [[n1], [n3], [n4], [n5]], for: 20s, description: all hear n2 and nobody else}
preconditions: [detail.outages.system >= 1]
expect:
  # 95 % of the 20 s.
  detail.outages.system.longest: ">= 19s"
  # The leader hears no majority, and nothing tells it to step down. When the cut heals, somebody's pre-vote may
  # be faster than its heartbeat: in four seeds of a hundred.
  leader_changes: "<= 1"
  detail.elections: "<= 2"
liveness: {heal_at: 23s, within: 4s}
