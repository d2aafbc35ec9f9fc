# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: zk-ensemble-leader-crash
description: The ensemble's leader is killed. Followers see the connection reset at once, so tickTime does not matter.
duration: 40s
protocol: {name: zookeeper-ensemble}
network: {latency: 200us..1ms}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 12s, crash: leader, for: 5s}
preconditions: [leader_changes >= 1]
expect:
  stale_leader_time: 0s
  # finalizeWait, one connection retry, and the five steps that start a new leader; rarely a second round of votes.
  election_time: ["> 200ms", "< 1s"]
