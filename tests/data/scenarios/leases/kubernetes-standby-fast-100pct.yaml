# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: kubernetes-standby-fast-100pct
description: Kubernetes documents a tolerated clock rate ratio of about 1.5. A ratio of 2 causes split brain however the polls are timed.
duration: 60s
protocol: {name: kubernetes, preset: controller-runtime, nodes: 2}
network: {latency: 0ms}
faults:
  - {at: 20s, clock: {of: followers, rate: 100%}}
  - {at: 30s, isolate: leader, for: 25s}
preconditions: [leader_changes >= 1]
expect:
  violations: 0
  violations.assumptions_broken: 1
  # The leader acts for 12 s after its last renewal. The standby sees that renewal at its next poll, at most 2.2 s
  # later given its fast clock, and then waits 7.5 s and one more poll.
  split_brain_time: [100ms, 4.5s]
