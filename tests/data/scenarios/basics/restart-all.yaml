# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: restart-all
description: The whole cluster loses power for 1 s. Acknowledged writes survive.
duration: 20s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 10s, crash: all, for: 1s}
preconditions: [leader_changes >= 1]
expect:
  # All servers are down for 1 s, and their election timers restart afterwards.
  gaps.no_majority: [1s, 1.1s]
  failover_time: [1s, 2.5s]
  # At most 1.5 s for each of the two elections (see initial-election), plus the time to the first commit.
  gaps.with_majority: < 3.5s
