# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: ntp-step-16s
description: NTP steps the standbys forward and the leader back by 16 s. Kubernetes uses monotonic clocks and is unaffected.
duration: 60s
protocol: {name: kubernetes, preset: controller-runtime}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: config-updates, interval: 1s, fenced: true}  # TCP delivers a write after the isolation
faults:
  - {at: 30s, isolate: leader, for: 25s}
  - {at: 35s, clock: {of: followers, step: 16s}}
  - {at: 35s, clock: {of: leader, step: -16s}}
preconditions: [leader_changes >= 1]
expect:
  violations.assumptions_broken: 0
  stale_leader_time: 0s
  anomalies.duplicate_numbers: 0
  # The isolation of the leader leaves subscribers with a stale configuration for this long.
  anomalies.staleness.max: [9s, 25s]
