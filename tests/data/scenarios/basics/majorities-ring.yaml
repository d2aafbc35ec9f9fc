# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: majorities-ring
description: Every server reaches a majority, but no two reach the same one. Plain Raft holds elections until the network heals.
duration: 25s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 8s, ring: true, for: 10s}
preconditions: [leader_changes >= 1]
expect:
  # Each server and its two neighbours are three of five, so any server could lead.
  gaps.no_majority: 0s
  # Whichever server leads, two others receive no heartbeats. Unless another server campaigns first, one of them
  # starts a higher term within 300 ms, and its neighbours pass the term on. 10 s is 33 periods of 300 ms.
  highest_term: ">= 25"
liveness: {heal_at: 19s, within: 5s}
