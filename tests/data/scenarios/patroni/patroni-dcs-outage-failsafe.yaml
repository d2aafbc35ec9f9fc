# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: patroni-dcs-outage-failsafe
description: etcd hangs for 25 s. With failsafe_mode, the primary asks the other members and keeps running.
duration: 90s
protocol: {name: patroni, failsafe_mode: true}
network: {latency: {uniform: [200us, 1ms]}}
workload: {name: database-primary, rate: 10/s}
faults:
  - {at: 30s..40s, pause: servers, for: 25s}
preconditions: [availability > 0%]
expect:
  downtime: 0s
  leader_changes: 0
