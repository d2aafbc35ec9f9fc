# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: even-split
description: Four servers are partitioned into two pairs. Neither pair is a majority, so the cluster is unavailable.
duration: 20s
protocol: {name: raft, nodes: 4, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 8s, partition: [[n1, n2], [n3, n4]], for: 5s}
preconditions: [operations.info >= 1]
expect:
  # A majority of four is three, so neither side elects a leader, and the old leader commits nothing.
  stale_leader_time: 0s
  gaps.no_majority: ">= 5s"
  availability: "<= 75%"
