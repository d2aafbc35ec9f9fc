# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: constrained-zab
description: The leader is isolated, and only n2, which lost contact with it earlier, reaches a majority. Zab is stuck, because n2's log is outdated and no other server reaches a quorum.
duration: 60s
protocol: {name: zookeeper-ensemble, nodes: 5, tick_time: 100ms, sync_limit: 5}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  # At the start all histories are empty, so the highest server id wins: n5.
  - {at: 9700ms, cut: {from: [n5], to: [n2]}, for: 15300ms}
  - {at: 9700ms, cut: {from: [n2], to: [n5]}, for: 15300ms}
  - {at: 10s, partition: [[n1], [n3], [n4], [n5]], for: 15s, description: all but the leader hear n2 that lacks entries}
accept: [silent-server]
preconditions: [outages >= 1]
expect:
  # At least 95 % of the partition. Unanswered servers double their retry interval, so recovery can take as long
  # again.
  longest_outage: [">= 14.2s", "<= 31s"]
