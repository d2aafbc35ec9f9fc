# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: patroni-hangs
description: Patroni hangs on the primary, whose PostgreSQL keeps running. Without a watchdog there are two primaries.
duration: 100s
protocol: {name: patroni, use_pg_rewind: true}
network: {latency: {uniform: [200us, 1ms]}}
workload: {name: database-primary, rate: 10/s}
faults:
  - {at: 30s..40s, pause: leader, process: patroni, for: 55s}
preconditions: [leader_changes >= 1]
expect:
  # A standby is promoted once the lock has expired, and the old primary is stopped only when its Patroni resumes.
  split_brain_time: "> 5s"
  lost_writes: ">= 1"
