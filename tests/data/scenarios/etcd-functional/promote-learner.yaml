# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: promote-learner
description: A learner is promoted, then two of the old voters die; its vote counts.
duration: 20s
# etcd's settings: 100 ms ticks, an election timeout of ten ticks, CheckQuorum with voter stickiness, pre-vote.
protocol: {name: etcd-cluster, nodes: 4, membership: single, voters: 3, learners: 1}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, members: {voters: n4}}
  - {at: 6s, crash: n2, for: 8s}
  - {at: 9s, crash: leader, for: 2s}
accept: [early-membership]
preconditions: [outages >= 1]
expect:
  # From 9 s to 11 s two of four voters are down.
  gaps.no_majority: ">= 1900ms"
liveness: {heal_at: 15s, within: 5s}
