# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: bridge-led-by-n1
description: Two halves are connected only through n3. In plain Raft, the half without the leader deposes it repeatedly.
duration: 18s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, bridge: n3, for: 10s}
preconditions: [leader_changes >= 1]
expect:
  # The other half campaigns within 300 ms, and n3 passes the term on.
  highest_term: ">= 2"
  gaps.no_majority: 0s
liveness: {heal_at: 14s, within: 4s}
