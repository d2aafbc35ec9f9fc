# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: zk-naive-create-expiry
description: An election from tutorials, with a leader that is only paused. Its session expires and both watchers take over, which makes three leaders.
duration: 40s
protocol: {name: zk-naive-create, session_timeout: 4s}
network: {latency: {uniform: [200us, 1ms]}}
workload: {name: external-store, rate: 20/s}
faults:
  - {at: 12s, pause: leader, for: 10s}
preconditions: [leader_changes >= 1]
expect:
  stale_writes: "> 0"
  same_term: ">= 1"
  violations: ">= 1"
  split_brain_incidents: ">= 1"
