# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: leader-pause
description: The leader stands still for two seconds (a garbage collection, say), and wakes up and thinks that it leads.
duration: 20s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 7s..9s, pause: leader, for: 2s}
preconditions: [leader_changes >= 1, detail.overlaps >= 1]
expect:
  leader_changes: 1
  detail.election.elected.longest: < 1.5s
  # From the election, less than 1.5 s after the pause began, until it ends; the news wait in the queue.
  detail.overlaps.longest: [500ms, 2s]
