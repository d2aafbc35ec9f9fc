# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: zk-client-crash
description: The leading client is killed; its session ends by the clock of the ensemble, and the next in line leads.
duration: 30s
protocol: {name: zookeeper-election, preset: zookeeper-3.8, session_timeout: 4s}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
workload: {name: external-store, rate: 20/s}
faults:
  - {at: 12s, crash: leader, restart_after: 10s}
preconditions: [leader_changes >= 1]
expect:
  detail.overlaps: 0
  # 4 s after the last touch, which is at most a ping (1.4 s) old, rounded up to the grid of 2 s.
  detail.election.elected.longest: ["> 2.6s", "< 6.5s"]
