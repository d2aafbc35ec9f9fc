# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: learner-never-leads
description: Two of three voters crash. A learner receives entries, but may neither vote nor lead.
duration: 20s
# etcd's settings: 100 ms ticks, an election timeout of ten ticks, CheckQuorum with voter stickiness, pre-vote.
protocol: {name: etcd-cluster, nodes: 4, membership: single, voters: 3, learners: 1}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, crash: [n1, n2], for: 5s}
preconditions: [outages >= 1]
expect:
  longest_outage: ">= 4900ms"
liveness: {heal_at: 15s, within: 5s}
