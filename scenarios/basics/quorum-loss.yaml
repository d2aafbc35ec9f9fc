# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: quorum-loss
description: Three of five servers crash, but not the leader; it still thinks that it leads, and can do nothing.
duration: 20s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 8s, crash: majority without the leader, restart_after: 5s}
preconditions: [detail.operations.info >= 1]
expect:
  # No protocol could have served without a majority.
  detail.outages.no_majority: ">= 5s"
  # The leader is alive and heard all the time, so that nobody campaigns: Raft's leader does not ask whether
  # it still has a majority.
  leader_changes: 0
  # Whatever is asked for in the first 4 of the 5 s gets no answer within its 1 s: 20 % of the run.
  failed_writes: ">= 15%"
