# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: lossy-network
description: One message in twenty is lost, some arrive twice and some late; timeouts of many heartbeats bear it.
duration: 30s
protocol: {name: raft, nodes: 5, election_timeout: [300ms, 600ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}, loss: 5%, duplicate: 2%, reorder: {share: 10%, by: {uniform: [0ms, 20ms]}}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 13s..17s, crash: leader, restart_after: 5s}
preconditions: [leader_changes >= 1]
expect:
  # A follower campaigns for nothing after five lost heartbeats in a row: one in three million, and there
  # are 2400 heartbeats in the run.
  detail.unforced_changes: 0
  # Five timeouts of at most 600 ms, see initial-election.
  detail.election.elected.longest: < 3s
  # Two elections of less than 3 s, and lost requests that are repeated after 300 ms, within the bound of 1 s.
  failed_writes: "<= 25%"
