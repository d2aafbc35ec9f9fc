# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: quorum-loss-pre-vote
description: All servers, including the leader, reach only the follower n2. It rejects pre-votes and never campaigns, so the cluster is unavailable until the partition heals.
duration: 27s
protocol: {name: raft, nodes: 5, election_timeout: [500ms, 1s], heartbeat_interval: 100ms, pre_vote: true}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 2s, partition: [[n1], [n3], [n4], [n5]], for: 20s, description: all hear n2 and nobody else}
preconditions: [outages >= 1]
expect:
  # The outage lasts for at least 95 % of the 20 s partition.
  longest_outage: ">= 19s"
  # The leader has no quorum, but nothing makes it step down. After the heal, a pre-vote beats its heartbeat with 4
  # seeds in 100.
  leader_changes: "<= 1"
liveness: {heal_at: 23s, within: 4s}
