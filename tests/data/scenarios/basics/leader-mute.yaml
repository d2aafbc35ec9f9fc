# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: leader-mute
description: The leader can receive but not send. It steps down as soon as a follower campaigns.
duration: 20s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 7s..9s, isolate: leader, direction: out, for: 5s}
preconditions: [leader_changes >= 1]
expect:
  leader_changes: 1
  election_time: < 1.5s
  # The vote request also goes to the old leader and takes at most 5 ms; winning the election takes at least 2 ms.
  stale_leader_time: < 5ms
