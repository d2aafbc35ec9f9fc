# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: chained-zab
description: >-
  The link between the leader n3 and n1 fails, but n2 still reaches both. In ZooKeeper's protocol, Zab, n1
  starts looking for a leader, but that does not depose n3.
duration: 30s
protocol: {name: zookeeper-ensemble, nodes: 3, tick_time: 100ms, sync_limit: 5}
network: {latency: 1ms..5ms}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  # At the start all histories are empty, so the highest server id wins: n3.
  - {at: 10s, partition: [[n1], [n3]], for: 15s, description: partition with n2 as a bridge}
preconditions: [leaderships >= 1]
expect:
  # n2 keeps following n3, which therefore keeps its quorum. The calibration (partial-connectivity) explains why.
  leader_changes: 0
  longest_outage: < 4s  # 8 times the leader timeout of 500 ms
