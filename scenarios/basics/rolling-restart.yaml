# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: rolling-restart
description: One server after the other is restarted, as in an upgrade; leadership moves when it is the leader's turn.
duration: 30s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 5s, crash: n1, restart_after: 2s}
  - {at: 9s, crash: n2, restart_after: 2s}
  - {at: 13s, crash: n3, restart_after: 2s}
  - {at: 17s, crash: n4, restart_after: 2s}
  - {at: 21s, crash: n5, restart_after: 2s}
preconditions: [leader_changes >= 1]
expect:
  # Everybody's turn comes, so the first leader's does; at worst leadership falls to the next in turn each time.
  leader_changes: [1, 5]
  detail.unforced_changes: 0
  # Four of five are always there.
  detail.outages.no_majority: 0s
  # At most six elections of less than 1.5 s in 30 s.
  availability: ">= 70%"
