# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: zk-crash-during-hand-over
description: The ensemble's leader crashes before a dead client's session expires. Its successor resets every session to the full timeout.
duration: 40s
protocol: {name: zookeeper, session_timeout: 4s}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
faults:
  - {at: 12s, crash: leader, for: 25s}
  # The session lasts for at least 2.6 s after the client's crash.
  - {at: 14s, crash: service leader, for: 5s}
preconditions: [leader_changes >= 1]
expect:
  stale_leader_time: 0s
  # 2 s until the second crash, an election of 0.3 s to 0.6 s, and 4 s rounded up to a 2 s tick.
  election_time: ["> 6.2s", "< 9s"]
