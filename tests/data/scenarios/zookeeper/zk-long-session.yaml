# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: zk-long-session
description: The session is longer than a server takes to detect a partition, so stopping on Disconnected is safe.
duration: 90s
# The session is more than twice syncLimit: s3 drops s1 after five ticks, and s1 gives up on s3 after as many.
protocol: {name: zookeeper, session_timeout: 26s}
network: {latency: {uniform: [200us, 1ms]}}
faults:
  # n1 is the first candidate and reaches only s1. s3 has the highest server id, so it leads the ensemble.
  - {at: 0s, cut: {from: n1, to: [s2, s3]}}
  - {at: 0s, cut: {from: [n2, n3], to: s1}}
  - {at: 0s, crash: [n2, n3], for: 22s}
  - {at: 30s, cut: {from: s1, to: [s2, s3]}, for: 50s}
  - {at: 30s, cut: {from: [s2, s3], to: s1}, for: 50s}
preconditions: [leader_changes >= 1]
expect:
  stale_leader_time: 0s
