# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: leader-pause
description: The leader is paused for 2 s, as in a long garbage collection, and resumes believing that it is still the leader.
duration: 20s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 7s..9s, pause: leader, for: 2s}
preconditions: [leader_changes >= 1, stale_leader_time > 0s]
expect:
  leader_changes: 1
  election_time: < 1.5s
  # The overlap lasts from the election (less than 1.5 s into the pause) until the pause ends. Messages with the new
  # term are already queued when the old leader resumes.
  stale_leader_time: [500ms, 2s]
