# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: blackhole-quorum
description: A majority of the servers is isolated. The cluster is unavailable until the links heal.
duration: 20s
# etcd's settings: 100 ms ticks, an election timeout of ten ticks, CheckQuorum with voter stickiness, pre-vote.
protocol: {name: etcd-cluster, nodes: 3}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, isolate: majority, for: 6s}
preconditions: [outages >= 1]
expect:
  gaps.no_majority: ">= 5900ms"
liveness: {heal_at: 15s, within: 5s}
