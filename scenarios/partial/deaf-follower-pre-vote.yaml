# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: deaf-follower-pre-vote
description: A follower hears nobody and is heard; it asks, hears no answer, and disturbs nobody.
duration: 18s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms, pre_vote: true}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, isolate: n2, direction: in, for: 10s}
preconditions: [detail.elections >= 1]
expect:
  # Whoever hears the leader refuses, and the rest are too few.
  detail.elections: 1
  detail.highest_term: 1
liveness: {heal_at: 14s, within: 4s}
