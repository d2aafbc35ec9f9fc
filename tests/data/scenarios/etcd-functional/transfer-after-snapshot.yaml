# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: transfer-after-snapshot
description: Leadership is transferred to a server that needs a snapshot. A command that comes too early is abandoned, and a later one succeeds.
duration: 20s
# etcd's settings: 100 ms ticks, an election timeout of ten ticks, CheckQuorum with voter stickiness, pre-vote.
protocol: {name: etcd-cluster, nodes: 3, snapshot_count: 20}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 2s, isolate: n2, for: 6s}
  - {at: 8001ms, transfer: leader, to: n2}
  # The snapshot is sent again after two timeouts at the latest.
  - {at: 11s, transfer: leader, to: n2}
preconditions: [leader_changes >= 1]
expect:
  leader_changes: 1
  # A leader refuses writes until it abandons a transfer, which takes one election timeout.
  longest_outage: < 1.2s
liveness: {heal_at: 15s, within: 5s}
