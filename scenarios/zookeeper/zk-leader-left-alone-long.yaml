# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: zk-leader-left-alone-long
description: The same with a session that is longer than initLimit; obeying Disconnected is enough.
duration: 60s
# 26 s are more than initLimit and two ticks, 24 s.
protocol: {name: zookeeper-election, preset: zookeeper-3.8, nodes: 2, sync_limit: 2, session_timeout: 26s, reconnect_delay: [0s, 100ms]}
network: {latency: {uniform: [200us, 1ms]}}
faults:
  # n1 reaches s3 only, which leads the ensemble, and is the first candidate.
  - {at: 0s, cut: {from: n1, to: [s1, s2]}, for: 60s}
  - {at: 0s, cut: {from: n2, to: s3}, for: 60s}
  - {at: 0s, crash: n2, restart_after: 18s}
  # s2 comes back and is sent what it lacks, and cannot say that it has it: its disk hangs.
  - {at: 20s, crash: s2, restart_after: 1s}
  - {at: 20500ms, disk: {of: s2, stall: true}, for: 3s}
  # Now s3 has lost both. They elect another leader.
  - {at: 23s, cut: {from: s3, to: [s1, s2]}, for: 37s}
  - {at: 23s, cut: {from: [s1, s2], to: s3}, for: 37s}
  - {at: 23001ms, crash: [s1, s2], restart_after: 1s}
preconditions: [leader_changes >= 1]
expect:
  detail.overlaps: 0
