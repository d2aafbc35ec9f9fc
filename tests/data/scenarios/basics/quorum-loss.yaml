# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: quorum-loss
description: Three of five servers crash. The leader survives and still believes that it leads, but cannot commit.
duration: 20s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 8s, crash: majority without the leader, for: 5s}
preconditions: [operations.info >= 1]
expect:
  # No protocol could have served without a majority.
  gaps.no_majority: ">= 5s"
  # The surviving follower still receives heartbeats and does not campaign. A plain Raft leader does not check
  # whether it still has a majority.
  leader_changes: 0
  # Requests made in the first 4 of the 5 s time out after 1 s. That is 20 % of the run.
  failed_writes: ">= 15%"
