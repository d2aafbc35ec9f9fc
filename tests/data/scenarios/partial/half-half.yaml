# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: half-half
description: Four servers are partitioned into two pairs. Neither pair can elect a leader, and nothing is committed twice.
duration: 18s
protocol: {name: raft, nodes: 4, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 3s, partition: [[n1, n2], [n3, n4]], for: 10s}
preconditions: [outages >= 1]
expect:
  # Two of four is not a majority, so no protocol could serve during these 10 s.
  gaps.no_majority: ">= 9900ms"
liveness: {heal_at: 14s, within: 4s}
