# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: ntp-step-16s
description: NTP steps the standbys ahead by 16 s and the leader back by 16 s; Kubernetes measures on monotonic clocks.
duration: 60s
protocol: {name: kubernetes, preset: kubernetes-defaults}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: config-updates, interval: 1s}
faults:
  - {at: 30s, isolate: leader, for: 25s}
  - {at: 35s, clock: {of: followers, step: 16s}}
  - {at: 35s, clock: {of: leader, step: -16s}}
preconditions: [leader_changes >= 1]
expect:
  detail.violations.assumptions_broken: 0
  detail.overlaps: 0
  detail.anomalies.duplicate_numbers: 0
  # What the leader's cut costs the subscribers.
  detail.anomalies.staleness.max: [9s, 25s]
