# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: slow-disk
description: Every fsync on the leader takes 500 ms. Its outgoing messages, including heartbeats, wait for the disk.
duration: 20s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 7s..9s, disk: {of: leader, fsync: 500ms}, for: 5s}
# Messages sent after a write are held until the write is durable, so the followers receive nothing for longer than
# their election timeout of at most 300 ms.
preconditions: [leader_changes >= 1]
expect:
  # Four servers have healthy disks, so the new leader does not wait for the slow one.
  election_time: < 1.5s
  gaps.no_majority: 0s
  failed_writes: "<= 20%"
