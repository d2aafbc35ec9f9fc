# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: chained
description: Of three servers the leader and a follower lose each other; the one in the middle hears both.
duration: 25s
protocol: {name: raft, nodes: 3, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 8s, partition: [[leader], [a follower]], for: 10s}
# The follower hears nothing, campaigns within 300 ms, and deposes the leader through the one in the middle.
preconditions: [detail.elections >= 2]
expect:
  # The one in the middle has a majority with either of them.
  detail.outages.no_majority: 0s
liveness: {heal_at: 19s, within: 5s}
