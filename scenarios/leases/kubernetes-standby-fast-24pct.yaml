# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: kubernetes-standby-fast-24pct
description: Kubernetes decides on the standby's clock; fast by 24%, it still waits longer than the leader tries to renew.
duration: 60s
protocol: {name: kubernetes, preset: kubernetes-defaults, nodes: 2}
network: {latency: 0ms}
faults:
  - {at: 20s, clock: {of: followers, rate: 24%}}
  - {at: 30s, isolate: leader, for: 25s}
preconditions: [leader_changes >= 1]
expect:
  detail.violations.assumptions_broken: 0
  # 15 s on that clock are 12.1 s; the leader gives up within 12 s of its last success.
  detail.overlaps: 0
