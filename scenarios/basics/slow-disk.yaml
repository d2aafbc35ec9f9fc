# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: slow-disk
description: Every fsync of the leader takes half a second; what it sends waits for its disk, heartbeats included.
duration: 20s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 7s..9s, disk: {of: leader, fsync: 500ms}, for: 5s}
# Nothing that is sent after a save leaves before it is durable, so that the followers hear nothing for
# longer than their timeout of at most 300 ms.
preconditions: [leader_changes >= 1]
expect:
  # The new leader has four good disks and does not wait for the slow one.
  detail.election.elected.longest: < 1.5s
  detail.outages.no_majority: 0s
  failed_writes: "<= 20%"
