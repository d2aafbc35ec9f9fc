# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: majority-partition
description: A partition leaves the leader on the minority side. The majority elects a new leader.
duration: 20s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 8s, partition: [[minority with the leader], [others]], for: 5s}
preconditions: [leader_changes >= 1, stale_leader_time > 0s]
expect:
  # The overlap lasts from the election (less than 1.5 s into the partition) until the old leader learns the new
  # term. When the partition heals after 5 s, it sends a heartbeat within 50 ms and gets the reply within 10 ms.
  stale_leader_time: [3.5s, 5.1s]
  election_time: < 1.5s
  # Three servers were connected throughout.
  detail.gaps.no_majority: 0s
