# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: patroni-hangs-watchdog
description: Patroni hangs on the primary. The watchdog resets the machine before the lock expires.
duration: 100s
protocol: {name: patroni, use_pg_rewind: true, watchdog: true}
network: {latency: {uniform: [200us, 1ms]}}
workload: {name: database-primary, rate: 10/s}
faults:
  - {at: 30s..40s, pause: leader, process: patroni, for: 55s}
preconditions: [leader_changes >= 1]
expect:
  # The watchdog fires ttl - safety_margin (25 s) after the last renewal.
  split_brain_time: 0s
  lost_writes: "<= 1"
