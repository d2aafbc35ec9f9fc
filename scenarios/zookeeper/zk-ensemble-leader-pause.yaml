# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: zk-ensemble-leader-pause
description: The ensemble's leader stands still. Followers wait syncLimit ticks; it wakes up as a leader and commits nothing.
duration: 50s
protocol: {name: zookeeper-ensemble, preset: zookeeper-3.8}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 12s, pause: leader, for: 20s}
preconditions: [leader_changes >= 1]
expect:
  # It looks for its followers once a tick: when it runs again it leads for one tick more at most.
  detail.overlaps.total: "< 14s"
  # Five ticks, less the age of the last ping; then an election.
  detail.election.elected.longest: ["> 9s", "< 11s"]
