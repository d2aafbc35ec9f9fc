# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: ring-partition
description: Each side of a partition forms its own ring and elects its own leader.
duration: 30s
protocol: {name: ring, nodes: 5}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
faults:
  - {at: 10s, partition: [[n1, n2], [n3, n4, n5]], for: 10s}
preconditions: [split_brain_incidents >= 1]
expect:
  same_term: 0
  # Both sides lead for the 10 s of the partition, less the time to detect it and plus the time to merge the rings.
  split_brain_time: [8s, 11s]
