# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: zk-leader-left-alone-long
description: The ensemble's leader loses all followers but serves clients for initLimit ticks. With a longer session than that, stopping on Disconnected is safe.
duration: 60s
# 26 s is more than initLimit plus two ticks (24 s).
protocol: {name: zookeeper, nodes: 2, sync_limit: 2, session_timeout: 26s, reconnect_delay: [0s, 100ms]}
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
  stale_leader_time: 0s
