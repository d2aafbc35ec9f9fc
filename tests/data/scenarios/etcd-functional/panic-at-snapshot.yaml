# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: panic-at-snapshot
description: Servers die while they write a snapshot.
duration: 20s
# etcd's settings: 100 ms ticks, an election timeout of ten ticks, CheckQuorum with voter stickiness, pre-vote.
protocol: {name: etcd-cluster, nodes: 3, snapshot_count: 20}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {when: {event: saving, record: snapshot_taken, nth: 2}, times: 4, crash: that node, for: 500ms}
preconditions: [operations >= 100]
expect:
  same_term: 0
liveness: {heal_at: 15s, within: 5s}
