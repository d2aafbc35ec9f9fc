# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: patroni-partition-synchronous
description: The same partition with synchronous_mode. The old primary confirms nothing, so nothing is lost.
duration: 100s
protocol: {name: patroni, use_pg_rewind: true, synchronous_mode: true}
network: {latency: {uniform: [200us, 1ms]}}
workload: {name: database-primary, rate: 10/s}
faults:
  - {at: 30s..40s, partition: [[leader, c1], [others]], for: 45s}
preconditions: [leader_changes >= 1]
expect:
  lost_writes: 0
