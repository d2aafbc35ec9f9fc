# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: chained-viewstamped
description: The link between the leader n1 and n3 fails; n2 reaches both. Viewstamped Replication is stable after one view change.
duration: 30s
protocol: {name: viewstamped-replication, nodes: 3, view_change_timeout: [500ms, 1s], heartbeat_interval: 100ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
faults:
  - {at: 10s, partition: [[n1], [n3]], for: 15s, description: n2 hears both}
preconditions: [detail.elections >= 2]
expect:
  longest_outage: < 4s  # 8 rounds of 500 ms
  leader_changes: "<= 2"
