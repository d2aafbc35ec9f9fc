# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: answer-network-partition
description: The classic answer to a partition is a majority quorum. The majority elects a new leader, but the old one keeps writing.
duration: 90s
protocol: {name: raft, nodes: 3}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: external-store, rate: 10/s, work: 20ms}
faults:
  - {at: 15s..19s, partition: [[leader], [others]], for: 70s}
preconditions: [leader_changes >= 1]
expect:
  # The majority rule holds: no term has two leaders.
  same_term: 0
  # In plain Raft the old leader still reaches the store, and writes ten times a second for most of 70 s.
  split_brain_time: [60s, 71s]
  stale_writes: ">= 500"
