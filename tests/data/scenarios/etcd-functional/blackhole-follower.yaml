# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: blackhole-follower
description: A follower is isolated. The cluster is unaffected, even when it rejoins.
duration: 20s
# etcd's settings: 100 ms ticks, an election timeout of ten ticks, CheckQuorum with voter stickiness, pre-vote.
protocol: {name: etcd-cluster, nodes: 3}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, isolate: n2, for: 6s}
preconditions: [leaderships >= 1]
expect:
  leader_changes: 0
  highest_term: 1
liveness: {heal_at: 15s, within: 5s}
