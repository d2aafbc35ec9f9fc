# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: disruptive-follower
description: A follower stops receiving and campaigns in ever higher terms. It deposes the leader once, after the heal.
duration: 36s
# etcd's settings: 100 ms ticks, an election timeout of ten ticks, CheckQuorum with voter stickiness, no pre-vote.
protocol: {name: etcd-cluster, nodes: 3, pre_vote: false}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, isolate: n3, direction: in, for: 6s}
preconditions: [leader_changes >= 1]
expect:
  leader_changes: 1
# n3 can delay the election by several rounds; stuck-candidate derives this limit.
liveness: {heal_at: 10s, within: 24s}
