# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: kubernetes-standby-fast-100pct
description: Kubernetes documents that it tolerates clocks of a ratio of about 1.5; at 2, two lead whatever the phase.
duration: 60s
protocol: {name: kubernetes, preset: kubernetes-defaults, nodes: 2}
network: {latency: 0ms}
faults:
  - {at: 20s, clock: {of: followers, rate: 100%}}
  - {at: 30s, isolate: leader, for: 25s}
preconditions: [leader_changes >= 1]
expect:
  detail.violations: 0
  detail.violations.assumptions_broken: 1
  # The leader acts for 12 s after its last success. The standby notices that by its next poll, at most 2.2 s
  # later on its fast clock, waits for 7.5 s, and for one more poll.
  detail.overlaps.longest: [100ms, 4.5s]
