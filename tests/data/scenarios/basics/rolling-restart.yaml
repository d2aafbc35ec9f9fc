# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: rolling-restart
description: The servers are restarted one at a time, as in an upgrade. Leadership moves whenever the leader is restarted.
duration: 30s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 5s, crash: n1, for: 2s}
  - {at: 9s, crash: n2, for: 2s}
  - {at: 13s, crash: n3, for: 2s}
  - {at: 17s, crash: n4, for: 2s}
  - {at: 21s, crash: n5, for: 2s}
preconditions: [leader_changes >= 1]
expect:
  # Every server restarts, including the first leader. At worst, each election is won by the next server to restart.
  leader_changes: [1, 5]
  # Four of the five servers are always up.
  gaps.no_majority: 0s
  # At most six elections of less than 1.5 s in 30 s.
  availability: ">= 70%"
