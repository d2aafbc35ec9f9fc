# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: stop-quorum
description: A majority is stopped. The cluster is unavailable until it restarts.
duration: 20s
# etcd's settings: 100 ms ticks, an election timeout of ten ticks, CheckQuorum with voter stickiness, pre-vote.
protocol: {name: etcd-cluster, nodes: 3}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, stop: majority, for: 4s}
preconditions: [outages >= 1]
expect:
  # There is no majority for 4 s, minus up to 1 s in which a stopping leader waits for its transfer.
  gaps.no_majority: ">= 2900ms"
liveness: {heal_at: 15s, within: 5s}
