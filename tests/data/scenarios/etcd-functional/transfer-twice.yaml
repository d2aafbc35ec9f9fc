# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: transfer-twice
description: A second transfer command replaces a first one that could not complete.
duration: 20s
# etcd's settings: 100 ms ticks, an election timeout of ten ticks, CheckQuorum with voter stickiness, pre-vote.
protocol: {name: etcd-cluster, nodes: 3}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, crash: n2, for: 5s}
  - {at: 4s, transfer: leader, to: n2}
  - {at: 4500ms, transfer: leader, to: n3}
preconditions: [leader_changes >= 1]
expect:
  leader_changes: 1
  highest_term: 2
liveness: {heal_at: 15s, within: 5s}
