# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: constrained-viewstamped
description: The leader is isolated, and only n2, which lost contact with it earlier, reaches a majority. Viewstamped Replication is stuck, because only n2 sees a quorum for a view change.
duration: 30s
protocol: {name: viewstamped-replication, nodes: 5, view_change_timeout: [500ms, 1s], heartbeat_interval: 100ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
faults:
  - {at: 9700ms, cut: {from: [n1], to: [n2]}, for: 15300ms}
  - {at: 9700ms, cut: {from: [n2], to: [n1]}, for: 15300ms}
  - {at: 10s, partition: [[n1], [n3], [n4], [n5]], for: 15s, description: all but the leader hear n2}
preconditions: [outages >= 1]
expect:
  longest_outage: ">= 14.2s"  # 95 % of the partition
