# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: row-select-then-update
description: Contenders read the row and overwrite it if it is free. Two that read it concurrently both acquire the lease.
duration: 30s
protocol:
  {name: lease, nodes: 5, ttl: 2s, renew_interval: 500ms, poll_interval: 20ms, method: select-then-update, unsafe: true}
network: {latency: {uniform: [10ms, 20ms]}}
workload: {name: external-store, rate: 20/s}
faults:
  - {every: 4s, until: 25s, crash: leader, for: 1s}
preconditions: [leader_changes >= 2]
expect:
  # Both wrote the same next term, so they cannot be distinguished.
  violations.assumptions_broken: ">= 1"
  same_term: ">= 1"
  violations.election_safety: ">= 1"
  split_brain_incidents: ">= 1"
