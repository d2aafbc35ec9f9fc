# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: initial-election
description: Five servers start together, with no faults. One is elected and remains the leader.
duration: 15s
protocol: {name: raft, nodes: 5, election_timeout: 150ms..300ms, heartbeat_interval: 50ms}
network: {latency: 1ms..5ms}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
preconditions: [operations.ok >= 1]
expect:
  # Followers receive a heartbeat every 50 ms and wait at least 150 ms, so none campaigns again.
  leaderships: 1
  leader_changes: 0
  # Five timeouts of at most 300 ms. A round fails if two timers expire within one round trip of each other. With a
  # spread of 150 ms that happens in about 1 round in 10, so four failed rounds in a row occur once in 10,000 runs.
  startup_time: < 1.5s
  # Only requests made before the first election are answered late.
  failed_writes: "<= 10%"
