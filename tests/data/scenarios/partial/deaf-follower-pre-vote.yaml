# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: deaf-follower-pre-vote
description: A follower can send but not receive. It gets no replies to its pre-votes, so it never disrupts the leader.
duration: 18s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms, pre_vote: true}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, isolate: n2, direction: in, for: 10s}
preconditions: [leaderships >= 1]
expect:
  # Servers that receive heartbeats reject pre-votes, and the rest are not a majority.
  leader_changes: 0
  highest_term: 1
liveness: {heal_at: 14s, within: 4s}
