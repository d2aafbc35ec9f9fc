# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: ntp-step-16s-wall
description: The same steps, but Kubernetes measures on wall clocks; a standby takes over at once, and the leader goes on.
duration: 60s
protocol: {name: kubernetes, preset: kubernetes-defaults, clock: wall, unsafe: true}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: config-updates, interval: 1s}
faults:
  - {at: 30s, isolate: leader, for: 25s}
  - {at: 35s, clock: {of: followers, step: 16s}}
  - {at: 35s, clock: {of: leader, step: -16s}}
preconditions: [leader_changes >= 1]
expect:
  detail.violations: 0
  detail.violations.assumptions_broken: ">= 1"
  # From the next poll of a standby, up to 4.4 s after the step, until the leader has tried for 10 s.
  detail.overlaps.longest: < 7s
