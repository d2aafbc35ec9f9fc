# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: transfer
description: Leadership is transferred to a chosen server in one round trip.
duration: 20s
# etcd's settings: 100 ms ticks, an election timeout of ten ticks, CheckQuorum with voter stickiness, pre-vote.
protocol: {name: etcd-cluster, nodes: 3}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, transfer: leader, to: n2}
preconditions: [leader_changes >= 1]
expect:
  leader_changes: 1
  highest_term: 2
  longest_outage: < 100ms
liveness: {heal_at: 15s, within: 5s}
