# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: patroni-partition
description: >-
  The primary and a client are partitioned from the rest. The writes that the primary confirms before it is
  demoted are lost.
duration: 50s
protocol: {name: patroni, nodes: 2, use_pg_rewind: true}
network: {latency: 200us..1ms}
workload: {name: database-primary, rate: 2/s}
faults:
  - {at: 1s..11s, partition: [[leader, c1], [others]], for: 35s}
preconditions: [leader_changes >= 1]
expect:
  # The next cycle begins within loop_wait (10 s). Real Patroni gives up after a sixth more than retry_timeout (10 s).
  # That is before the lock expires, so the two primaries do not overlap.
  lost_writes: ">= 1"
  lost_write_period: ["> 7s", "< 22s"]
  split_brain_time: 0s
