# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: chained
description: In a cluster of three, the link between the leader and one follower fails. The third server still reaches both.
duration: 25s
protocol: {name: raft, nodes: 3, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 8s, partition: [[leader], [a follower]], for: 10s}
# The follower receives no heartbeats, campaigns within 300 ms, and deposes the leader through the third server.
preconditions: [leader_changes >= 1]
expect:
  # The third server forms a majority with either of the others.
  gaps.no_majority: 0s
liveness: {heal_at: 19s, within: 5s}
