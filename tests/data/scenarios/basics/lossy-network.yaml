# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: lossy-network
description: The network drops 5% of messages, and duplicates and reorders others. An election timeout of several heartbeats tolerates this.
duration: 30s
protocol: {name: raft, nodes: 5, election_timeout: [300ms, 600ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}, loss: 5%, duplicate: 2%, reorder: {probability: 10%, by: {uniform: [0ms, 20ms]}}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 13s..17s, crash: leader, for: 5s}
preconditions: [leader_changes >= 1]
expect:
  # A spurious election needs five lost heartbeats in a row. The probability is one in three million, and the run
  # has 2400 heartbeats.
  # Five timeouts of at most 600 ms; see initial-election.
  election_time: < 3s
  # Two elections of less than 3 s. Lost requests are retried after 300 ms, within the client timeout of 1 s.
  failed_writes: "<= 25%"
