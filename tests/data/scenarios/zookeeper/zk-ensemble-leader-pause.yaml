# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: zk-ensemble-leader-pause
description: The ensemble's leader is paused, and followers wait syncLimit ticks. It resumes believing that it leads, but commits nothing.
duration: 50s
protocol: {name: zookeeper-ensemble}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 12s, pause: leader, for: 20s}
accept: [silent-server]
preconditions: [leader_changes >= 1]
expect:
  # The leader checks its followers once per tick, so after resuming it leads for at most one more tick.
  stale_leader_time: "< 14s"
  # Five ticks minus the age of the last ping, plus an election.
  election_time: ["> 9s", "< 11s"]
