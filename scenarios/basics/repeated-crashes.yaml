# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: repeated-crashes
description: The current leader is killed every 5 s and restarts 2 s later. The short outages of the elections add up.
duration: 30s
protocol: {name: raft, nodes: 5, election_timeout: 150ms..300ms, heartbeat_interval: 50ms}
network: {latency: 1ms..5ms}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {every: 5s, until: 26s, crash: leader, for: 2s}
preconditions: [leader_changes >= 5]
expect:
  # There are five crashes. Each time, the old leader is down until long after the election, so another server wins.
  # Rarely, a third one campaigns in the next term just then, and deposes the winner (seed 83).
  leader_changes: 5..6
  # Five timeouts: see initial-election.
  election_time: < 1.5s
  # A crashed leader cannot overlap with its successor; that takes a partition or a pause.
  stale_leader_time: 0s
  # Six elections (one at the start) of less than 1.5 s each in 30 s.
  availability: ">= 70%"
