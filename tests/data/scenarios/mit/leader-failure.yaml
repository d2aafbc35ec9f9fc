# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: leader-failure
description: The leader is isolated, then the next one; without a majority nothing is committed (TestLeaderFailure).
duration: 14s
protocol: {name: raft, nodes: 3, election_timeout: [300ms, 600ms], heartbeat_interval: 100ms}
network: {latency: {uniform: [100us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {when: {event: leader_elected}, delay: 1500ms, times: 2, isolate: that node, for: 4s}
preconditions: [leader_changes >= 1, outages >= 1]
expect:
  # From the second cut until the first heals.
  gaps.no_majority: ">= 1s"
liveness: {heal_at: 9s, within: 4s}
