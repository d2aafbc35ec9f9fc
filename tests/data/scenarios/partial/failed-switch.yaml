# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: failed-switch
description: A switch stops forwarding between the leader and one of two followers (Cloudflare, 2020); the leader is deposed.
duration: 75s
# Plain Raft with etcd's timeouts. In 2020, etcd had pre-vote off by default.
protocol: {name: raft, nodes: 3, election_timeout: [1s, 1900ms], heartbeat_interval: 100ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 10/s}
faults:
  - {at: 0s, campaign: n3}
  - {at: 5s, partition: [[n1], [n3]], for: 60s}
preconditions: [leader_changes >= 1]
expect:
  # Each outage is short, because the third server votes for whichever side campaigns.
  longest_outage: < 8s
liveness: {heal_at: 66s, within: 8s}
