# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: many-elections
description: Of seven servers up to three are isolated, nine times (TestManyElections).
duration: 15s
protocol: {name: raft, nodes: 7, election_timeout: [300ms, 600ms], heartbeat_interval: 100ms}
network: {latency: {uniform: [100us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {every: 1s, first: 1s, until: 10s, isolate: minority, for: 800ms}
preconditions: [leader_changes >= 1]
expect:
  # Four of seven are connected throughout.
  gaps.no_majority: 0s
  failover_time: < 2s
liveness: {heal_at: 11s, within: 4s}
