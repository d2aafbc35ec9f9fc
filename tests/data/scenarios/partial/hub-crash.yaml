# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: hub-crash
description: All servers reach only one hub, which becomes the leader and then crashes. There is no quorum until the links heal.
duration: 18s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 2s, partition: [[n1], [n3], [n4], [n5]], for: 11s}
  - {at: 6s, crash: n2, for: 7s}
preconditions: [leader_changes >= 1, outages >= 1]
expect:
  # For the 7 s from the crash to the heal, no two servers are connected.
  gaps.no_majority: ">= 6900ms"
liveness: {heal_at: 14s, within: 4s}
