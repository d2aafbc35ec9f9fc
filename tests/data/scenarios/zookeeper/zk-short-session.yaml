# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: zk-short-session
description: A client that stops on Disconnected still overlaps with its successor, because its server has not yet detected the partition.
duration: 40s
# The session of 4 s is two ticks. A follower gives up on its leader only after syncLimit (five ticks).
protocol: {name: zookeeper, session_timeout: 4s}
network: {latency: {uniform: [200us, 1ms]}}
faults:
  # n1 is the first candidate and reaches only s1. s3 has the highest server id, so it leads the ensemble.
  - {at: 0s, cut: {from: n1, to: [s2, s3]}}
  - {at: 0s, cut: {from: [n2, n3], to: s1}}
  - {at: 0s, crash: [n2, n3], for: 10s}
  - {at: 20s, cut: {from: s1, to: [s2, s3]}, for: 18s}
  - {at: 20s, cut: {from: [s2, s3], to: s1}, for: 18s}
preconditions: [leader_changes >= 1]
expect:
  # s1 waits 10 s for s3, and n1 stays connected to it. n1's session expires 4 to 6 s into the partition.
  split_brain_incidents: 1
  split_brain_time: ["> 2s", "< 8s"]
