# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: sentinel-min-replicas
description: In the same partition, min-replicas-to-write bounds the loss of writes but does not prevent it.
duration: 35s
protocol: {name: redis-sentinel, down_after_milliseconds: 5s, min_replicas_to_write: 1, min_replicas_max_lag: 2s}
workload: {name: database-primary, rate: 10/s, arrival: steady, clients: 1}
faults:
  - {at: 10s, partition: [[leader, c1], [others]], for: 8s}
preconditions: [leader_changes >= 1]
expect:
  # The lag is counted in whole seconds from an acknowledgement up to 1 s old, and checked once a second.
  lost_write_period: ["> 0.8s", "< 4s"]
  lost_writes: "< 41"
  split_brain_time: "> 10s"  # the old master stays a master, which refuses writes
