# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: leader-superseded
description: No follower answers; the leader steps down after a timeout or two.
duration: 20s
# etcd's settings: 100 ms ticks, an election timeout of ten ticks, CheckQuorum with voter stickiness, pre-vote.
protocol: {name: etcd-cluster, nodes: 3}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, isolate: n1, direction: in, for: 6s}
preconditions: [leader_changes >= 1]
expect:
  # It would learn of its successor only after the heal, but CheckQuorum makes it step down earlier.
  stale_leader_time: < 1s
liveness: {heal_at: 15s, within: 5s}
