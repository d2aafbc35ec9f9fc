# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: ntp-step-16s-wall
description: NTP steps the clocks by 16 s, and Kubernetes is made to use wall clocks. A standby takes over while the leader is still acting.
duration: 60s
protocol: {name: kubernetes, preset: controller-runtime, clock: wall, unsafe: true}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: config-updates, interval: 1s}
faults:
  - {at: 30s, isolate: leader, for: 25s}
  - {at: 35s, clock: {of: followers, step: 16s}}
  - {at: 35s, clock: {of: leader, step: -16s}}
preconditions: [leader_changes >= 1]
expect:
  violations: 0
  violations.assumptions_broken: ">= 1"
  # Split brain lasts from a standby's next poll, up to 4.4 s after the step, until the leader has retried for 10 s.
  split_brain_time: < 7s
  # TCP may deliver a write after the isolation, however the lease is timed.
  stale_writes: ">= 0"
