# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: delay-leader
description: The leader's messages are delayed by about an election timeout. It may be replaced, and the cluster recovers afterwards.
duration: 20s
# etcd's settings: 100 ms ticks, an election timeout of ten ticks, CheckQuorum with voter stickiness, pre-vote.
protocol: {name: etcd-cluster, nodes: 3}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, degrade: {from: n1, latency: {uniform: [900ms, 1500ms]}}, for: 6s}
  - {at: 3s, degrade: {from: [n2, n3], to: n1, latency: {uniform: [900ms, 1500ms]}}, for: 6s}
preconditions: [outages >= 1]
expect:
  longest_outage: < 8s
liveness: {heal_at: 15s, within: 5s}
