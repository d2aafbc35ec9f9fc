# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: heal
description: Two successive leaders are isolated, which leaves no connected majority. A single heal ends both faults.
duration: 20s
protocol: {name: raft, nodes: 3, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 5s..6s, isolate: leader}
  - {at: 8s..9s, isolate: leader}
  - {at: 12s, heal: all}
preconditions: [leader_changes >= 1]
expect:
  # No majority is connected for 3 to 4 s; after the heal an election takes less than 1.5 s.
  downtime: [3s, 5.5s]
