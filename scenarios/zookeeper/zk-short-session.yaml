# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: zk-short-session
description: A client that obeys Disconnected leads beside another one, since its server does not know that it is cut off.
duration: 40s
# 4 s are two ticks; a follower misses its leader after syncLimit, five.
protocol: {name: zookeeper-election, preset: zookeeper-3.8, session_timeout: 4s}
network: {latency: {uniform: [200us, 1ms]}}
faults:
  # n1 reaches s1 only, and is the first candidate; s3, which has the highest number, leads the ensemble.
  - {at: 0s, cut: {from: n1, to: [s2, s3]}}
  - {at: 0s, cut: {from: [n2, n3], to: s1}}
  - {at: 0s, crash: [n2, n3], restart_after: 10s}
  - {at: 20s, cut: {from: s1, to: [s2, s3]}, for: 18s}
  - {at: 20s, cut: {from: [s2, s3], to: s1}, for: 18s}
preconditions: [leader_changes >= 1]
expect:
  # s1 waits ten seconds for s3, and n1 trusts it; n1's session ended four to six seconds after the cut.
  detail.overlaps: 1
  detail.overlaps.total: ["> 2s", "< 8s"]
