# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: patroni-dcs-outage
description: etcd hangs for 25 s, and Patroni demotes a healthy primary.
duration: 90s
protocol: {name: patroni}
network: {latency: {uniform: [200us, 1ms]}}
workload: {name: database-primary, rate: 10/s}
faults:
  - {at: 30s..40s, pause: servers, for: 25s}
preconditions: [downtime > 0s]
expect:
  # The next cycle begins within loop_wait (10 s), and fails once it has waited for retry_timeout (10 s). Of real
  # primaries, an outage of 18 s demoted 12 of 15, and one of 9 s none of 5. PostgreSQL is shut down cleanly.
  lost_writes: 0
  split_brain_time: 0s
