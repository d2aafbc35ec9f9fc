# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: chain-pre-vote
description: In a cluster of three, the link between the leader and one follower fails. The third server rejects the follower's pre-votes.
duration: 27s
protocol: {name: raft, nodes: 3, election_timeout: [500ms, 1s], heartbeat_interval: 100ms, pre_vote: true}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 2s, partition: [[n1], [n3]], for: 20s, description: n2 hears both}
preconditions: [leaderships >= 1]
expect:
  # There is no election, even after the heal.
  leader_changes: 0
  highest_term: 1
liveness: {heal_at: 23s, within: 4s}
