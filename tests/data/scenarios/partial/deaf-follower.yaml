# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: deaf-follower
description: A follower can send but not receive. Its rising term deposes one leader after another.
duration: 18s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, isolate: n2, direction: in, for: 10s}
preconditions: [leader_changes >= 4]
expect:
  # The follower starts a new term every 150 to 300 ms, and the resulting elections add more.
  highest_term: ">= 33"
liveness: {heal_at: 14s, within: 4s}
