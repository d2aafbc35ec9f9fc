# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: bridge-led-by-n3
description: Two halves are connected only through n3, which is the leader. All servers receive its heartbeats, so it stays.
duration: 18s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 0s, campaign: n3}
  - {at: 3s, bridge: n3, for: 10s}
preconditions: [leaderships >= 1]
expect:
  leader_changes: 0
  highest_term: 1
liveness: {heal_at: 14s, within: 4s}
