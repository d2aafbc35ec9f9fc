# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: wall-clock-jump
description: Wall clocks jump forwards and backwards by an hour. Raft is unaffected, because it only measures durations.
duration: 15s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 5s, clock: {of: leader, step: -1h}}
  - {at: 7s, clock: {of: followers, step: 1h}}
  - {every: 100ms, first: 9s, until: 11s, clock: {of: a server, step: 262s}}
preconditions: [operations.ok >= 1]
expect:
  # A wall-clock step moves no timer, so the run is the same as without it.
  leaderships: 1
  leader_changes: 0
  outages: 0
  failed_writes: "<= 10%"
