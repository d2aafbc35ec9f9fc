# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: deaf-leader
description: The leader can send but not receive. Its heartbeats prevent the followers from replacing it.
duration: 18s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, isolate: n1, direction: in, for: 10s}
preconditions: [outages >= 1]
expect:
  # Followers never time out, and nothing is acknowledged.
  leader_changes: 0
  longest_outage: ">= 9500ms"
liveness: {heal_at: 14s, within: 4s}
