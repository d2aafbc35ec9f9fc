# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: bridge
description: Two halves of the cluster are connected only through a follower. The half without the leader keeps campaigning.
duration: 25s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 8s, bridge: a follower, for: 10s}
# The half without the leader campaigns within 300 ms, and the bridge node passes on the higher term.
preconditions: [leader_changes >= 1]
expect:
  # The bridge node forms a majority with either half, so a leader was possible throughout.
  gaps.no_majority: 0s
liveness: {heal_at: 19s, within: 5s}
