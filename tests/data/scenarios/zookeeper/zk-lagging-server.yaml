# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: zk-lagging-server
description: A server falls behind, and all clients connect to it. It refuses clients that have seen a newer state than its own.
duration: 60s
protocol: {name: zookeeper, nodes: 4, session_timeout: 20s}
network: {latency: {uniform: [200us, 1ms]}}
faults:
  # n1 reaches only s1. s1 is partitioned for 8 s, less than syncLimit ticks. n1 moves to s2, where it sees a newer
  # state, and then back to s1, which is still partitioned.
  - {at: 0s, cut: {from: n1, to: [s2, s3]}, for: 14s}
  - {at: 0s, crash: n2, for: 5s}  # it joins the queue last, so its second crash leaves the leader in place
  - {at: 10s, cut: {from: [s2, s3], to: s1}, for: 8s}
  - {at: 10s, cut: {from: s1, to: [s2, s3]}, for: 8s}
  - {at: 14s, cut: {from: n1, to: s1}, for: 3s}
  - {at: 16s, crash: n2, for: 2s}
  - {at: 24s, cut: {from: contenders, to: [s2, s3]}, for: 5s}
  - {at: 26s, crash: leader, for: 5s}
preconditions: [leader_changes >= 1]
expect:
  stale_leader_time: 0s
