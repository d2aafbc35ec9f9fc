# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: zk-leader-left-alone
description: The ensemble's leader loses all followers, but counts one that it was synchronising for initLimit ticks. It serves clients for that long.
duration: 60s
# 12 s is more than twice syncLimit, and less than initLimit (ten ticks).
protocol: {name: zookeeper, nodes: 2, sync_limit: 2, session_timeout: 12s, reconnect_delay: [0s, 100ms]}
network: {latency: {uniform: [200us, 1ms]}}
faults:
  # n1 is the first candidate. It reaches only s3, the ensemble's leader.
  - {at: 0s, cut: {from: n1, to: [s1, s2]}, for: 60s}
  - {at: 0s, cut: {from: n2, to: s3}, for: 60s}
  - {at: 0s, crash: n2, for: 18s}
  # s2 restarts and is sent the missing transactions, but cannot acknowledge them because its disk stalls.
  - {at: 20s, crash: s2, for: 1s}
  - {at: 20500ms, disk: {of: s2, stall: true}, for: 3s}
  # s3 is now partitioned from both followers, which elect a new leader.
  - {at: 23s, cut: {from: s3, to: [s1, s2]}, for: 37s}
  - {at: 23s, cut: {from: [s1, s2], to: s3}, for: 37s}
  - {at: 23001ms, crash: [s1, s2], for: 1s}
preconditions: [leader_changes >= 1]
expect:
  # s3 last heard from s2 between 21 s and 22.5 s, and gives up 20 s later at the end of a 2 s tick, between 41 s
  # and 45 s. The others have a leader by 25 s, which expires n1's session after 12 s and less than a tick, so by
  # 39 s.
  split_brain_incidents: 1
  split_brain_time: ["> 2s", "< 9s"]
