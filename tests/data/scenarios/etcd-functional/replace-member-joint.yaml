# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: replace-member-joint
description: One server is exchanged for another in a single step, by joint consensus.
duration: 20s
# etcd's settings: 100 ms ticks, an election timeout of ten ticks, CheckQuorum with voter stickiness, pre-vote.
protocol: {name: etcd-cluster, nodes: 4, membership: joint, voters: 3}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, members: {voters: n4, remove: n2}}
  - {at: 6s, crash: n2}
  - {at: 8s, crash: n3, for: 3s}
preconditions: [operations >= 100]
expect:
  # n1 and n4 are a majority of the new members.
  leader_changes: 0
  longest_outage: < 500ms
