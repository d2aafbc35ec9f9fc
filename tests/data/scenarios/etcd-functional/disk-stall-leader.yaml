# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: disk-stall-leader
description: The leader's disk stalls for 5 s. Heartbeats wait for it, and the others elect a new leader.
duration: 20s
# etcd's settings: 100 ms ticks, an election timeout of ten ticks, CheckQuorum with voter stickiness, pre-vote.
protocol: {name: etcd-cluster, nodes: 3}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, disk: {of: leader, stall: true}, for: 5s}
accept: [slow-disk]
preconditions: [leader_changes >= 1]
expect:
  longest_outage: < 5s
liveness: {heal_at: 15s, within: 5s}
