# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: client-with-old-leader
description: The leader and all clients are partitioned from the other servers. No write is acknowledged until the partition heals.
duration: 18s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, partition: [[n1, clients], [n2, n3, n4, n5]], for: 10s}
preconditions: [leader_changes >= 1]
expect:
  # The others elect a new leader, and n1 believes that it leads until the partition heals.
  stale_leader_time: ">= 9s"
  # Writes fail for 10 of the 18 s, as do those that were pending.
  failed_writes: ">= 40%"
liveness: {heal_at: 14s, within: 4s}
