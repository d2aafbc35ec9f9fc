# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: bully-partition
description: In the Bully algorithm, each side of a partition has its own coordinator, by design.
duration: 30s
protocol: {name: bully, nodes: 5}
network: {latency: 1ms..5ms}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
faults:
  - {at: 10s, partition: [[n1, n2], [n3, n4, n5]], for: 10s}
preconditions: [split_brain_incidents >= 1]
expect:
  split_brain_time: [8s, 11s]
