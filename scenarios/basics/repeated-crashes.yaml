# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: repeated-crashes
description: Whoever leads is killed every five seconds and comes back two seconds later.
duration: 30s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {every: 5s, until: 26s, crash: leader, restart_after: 2s}
preconditions: [leader_changes >= 5]
expect:
  # Five crashes; each time the old leader is down until long after the election, so another one must lead.
  leader_changes: 5
  detail.unforced_changes: 0
  # Five timeouts: see initial-election.
  detail.election.elected.longest: < 1.5s
  # The dead do not lead: one of two leaders must be cut off, or stand still.
  detail.overlaps: 0
  # Six elections (one at the start) of less than 1.5 s each in 30 s.
  availability: ">= 70%"
