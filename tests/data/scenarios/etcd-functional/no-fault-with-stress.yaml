# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: no-fault-with-stress
description: There is load but no fault. The first leader stays.
duration: 10s
# etcd's settings: 100 ms ticks, an election timeout of ten ticks, CheckQuorum with voter stickiness, pre-vote.
protocol: {name: etcd-cluster, nodes: 3}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 100/s}
faults:
  - {at: 0s, campaign: n1}
preconditions: [operations >= 500]
expect:
  leader_changes: 0
  operations.fail: 0
