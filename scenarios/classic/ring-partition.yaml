# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: ring-partition
description: Each side of a partition forms its own ring and elects its own leader.
duration: 30s
protocol: {name: ring, nodes: 5}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
faults:
  - {at: 10s, partition: [[n1, n2], [n3, n4, n5]], for: 10s}
preconditions: [detail.stale_leaders >= 1]
expect:
  same_term: 0
