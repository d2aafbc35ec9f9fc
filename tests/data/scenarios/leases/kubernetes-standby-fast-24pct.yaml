# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: kubernetes-standby-fast-24pct
description: In Kubernetes, the standby's clock decides when a lease expires. At 24% fast, the standby still waits until the leader has stopped.
duration: 60s
protocol: {name: kubernetes, preset: controller-runtime, nodes: 2}
network: {latency: 0ms}
faults:
  - {at: 20s, clock: {of: followers, rate: 24%}}
  - {at: 30s, isolate: leader, for: 25s}
preconditions: [leader_changes >= 1]
expect:
  violations.assumptions_broken: 0
  # 15 s on the fast clock is 12.1 s of real time. The leader gives up within 12 s of its last renewal.
  stale_leader_time: 0s
