# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: zk-leader-left-alone
description: The leader of the ensemble has lost everybody, but one that it was bringing up to date counts for initLimit ticks; so long it serves its clients.
duration: 60s
# 12 s are more than twice syncLimit, and less than initLimit, ten ticks.
protocol: {name: zookeeper-election, preset: zookeeper-3.8, nodes: 2, sync_limit: 2, session_timeout: 12s, reconnect_delay: [0s, 100ms]}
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
  # s3 heard s2 between 21 s and 22.5 s, and gives up 20 s later, at the end of a tick of 2 s: between 41 s and 45 s.
  # The others have a leader by 25 s, which ends n1's session after 12 s and less than a tick: by 39 s.
  detail.overlaps: 1
  detail.overlaps.longest: ["> 2s", "< 9s"]
