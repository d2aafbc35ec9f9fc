# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: no-fault-no-stress
description: There are no faults and no load. The leader stays.
duration: 20s
# etcd's settings: 100 ms ticks, an election timeout of ten ticks, CheckQuorum with voter stickiness, pre-vote.
protocol: {name: etcd-cluster, nodes: 3}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
faults:
  - {at: 0s, campaign: n1}
preconditions: [leaderships >= 1]
expect:
  leader_changes: 0
