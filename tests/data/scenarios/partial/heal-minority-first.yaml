# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: heal-minority-first
description: The cluster is partitioned into minorities. Some links heal first and the rest later, and the logs converge.
duration: 18s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 2s, partition: [[n1, n2], [n3], [n4], [n5]], for: 5s, description: two and three times one}
  - {at: 7s, partition: [[n1, n2], [n3, n4], [n5]], for: 5s, description: two and two and one}
preconditions: [outages >= 1]
expect:
  # No side has a majority for 10 s.
  gaps.no_majority: ">= 9900ms"
liveness: {heal_at: 13s, within: 4s}
