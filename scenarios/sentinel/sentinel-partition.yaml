# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: sentinel-partition
description: >-
  The master and a client are partitioned from the rest for 8 s. The master keeps confirming the client's
  writes for about 19 s, and all of them are lost.
duration: 35s
protocol: {name: redis-sentinel, down_after_milliseconds: 5s}
workload: {name: database-primary, rate: 10/s, arrival: steady, clients: 1}
faults:
  - {at: 10s, partition: [[leader, c1], [others]], for: 8s}
preconditions: [leader_changes >= 1]
expect:
  # The sentinels reach the old master soon after the partition, and demote it at their second INFO, 10 s later.
  # Real Sentinel 7.0.15 lost the writes of 17.9 to 18.9 s in ten trials.
  lost_write_period: ["> 17s", "< 21s"]
  lost_writes: ["> 170", "< 210"]
  split_brain_time: "> 10s"
