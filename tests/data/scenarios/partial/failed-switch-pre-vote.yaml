# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: failed-switch-pre-vote
description: A switch stops forwarding between the leader and one of two followers. With pre-vote the leader stays.
duration: 75s
# Plain Raft with etcd's timeouts. In 2020, etcd had pre-vote off by default.
protocol: {name: raft, nodes: 3, election_timeout: [1s, 1900ms], heartbeat_interval: 100ms, pre_vote: true}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 10/s}
faults:
  - {at: 0s, campaign: n3}
  - {at: 5s, partition: [[n1], [n3]], for: 60s}
preconditions: [leaderships >= 1]
expect:
  # Servers that receive heartbeats reject pre-votes, and the rest are not a majority.
  leader_changes: 0
  highest_term: 1
liveness: {heal_at: 66s, within: 8s}
