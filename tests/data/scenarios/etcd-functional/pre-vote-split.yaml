# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: pre-vote-split
description: Two servers ask for pre-votes at the same moment; one is elected in the next round or the one after.
duration: 20s
# etcd's settings: 100 ms ticks, an election timeout of ten ticks, CheckQuorum with voter stickiness, pre-vote.
protocol: {name: etcd-cluster, nodes: 3}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, power_off: n1}
  - {at: 4s, campaign: [n2, n3]}
preconditions: [leader_changes >= 1]
expect:
  longest_outage: < 8s
liveness: {heal_at: 15s, within: 5s}
