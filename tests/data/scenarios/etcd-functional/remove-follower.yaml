# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: remove-follower
description: A follower crashes permanently; it is removed, and a fourth server takes its place.
duration: 20s
# etcd's settings: 100 ms ticks, an election timeout of ten ticks, CheckQuorum with voter stickiness, pre-vote.
protocol: {name: etcd-cluster, nodes: 4, membership: single, voters: 3}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 2s, power_off: n2}
  - {at: 3s, members: {remove: n2}}
  - {at: 5s, members: {voters: n4}}
  # If n2 still counted, this would leave no majority. Without it, n1 and n4 are two of three members.
  - {at: 8s, crash: n3, for: 3s}
preconditions: [operations >= 100]
expect:
  leader_changes: 0
  longest_outage: < 500ms
