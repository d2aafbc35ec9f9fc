# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: remove-leader
description: The leader is removed from the cluster. It steps down when the change is committed, and a new leader is elected.
duration: 20s
# etcd's settings: 100 ms ticks, an election timeout of ten ticks, CheckQuorum with voter stickiness, pre-vote.
protocol: {name: etcd-cluster, nodes: 4, membership: single, voters: 3}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, members: {remove: leader}}
preconditions: [leader_changes >= 1]
expect:
  longest_outage: < 5s
