# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: minority-partition
description: Two followers are partitioned for 5 s. They campaign without success, and depose the leader when they rejoin.
duration: 20s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 8s, partition: [[minority without the leader], [others]], for: 5s}
preconditions: [highest_term >= 16]
expect:
  # Two of five servers cannot elect a leader.
  stale_leader_time: 0s
  # They campaign at least every 300 ms, which is at least 15 times in the 4.7 s after the first timeout. Plain Raft
  # has no pre-vote to keep the term from growing.
  highest_term: ">= 16"
  # The higher term deposes the leader after the heal, which causes one unnecessary election.
  leader_changes: ">= 1"
  # Except during these two elections, there is always a leader with a majority.
  gaps.no_majority: 0s
  failed_writes: "<= 20%"
