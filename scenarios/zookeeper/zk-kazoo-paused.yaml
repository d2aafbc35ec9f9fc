# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: zk-kazoo-paused
description: The leader of kazoo's election stands still for longer than its session. Nothing stops its function when it runs again.
duration: 40s
protocol: {name: zookeeper-election, preset: zookeeper-3.8, recipe: kazoo, session_timeout: 4s}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
workload: {name: external-store, rate: 20/s, fenced: true}
faults:
  - {at: 12s, pause: leader, for: 8s}
preconditions: [leader_changes >= 1]
expect:
  # From the end of the session (2.6 s to 6 s after the pause began) to the end of the run.
  detail.overlaps.total: ["> 20s", "< 26s"]
  # The fence rejects what it writes: twenty times a second, for twenty seconds.
  stale_writes: 0
  detail.writes.refused: ">= 300"
