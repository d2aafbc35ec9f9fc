# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: stop-leader-until-snapshot
description: The leader is stopped until the entries that it lacks are compacted. It catches up from a snapshot.
duration: 20s
# etcd's settings: 100 ms ticks, an election timeout of ten ticks, CheckQuorum with voter stickiness, pre-vote.
protocol: {name: etcd-cluster, nodes: 3, snapshot_count: 50}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 30/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 2s, stop: leader, for: 8s}
preconditions: [leader_changes >= 1, operations >= 200]
expect:
  same_term: 0
liveness: {heal_at: 15s, within: 5s}
