# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: delay-follower
description: A follower's messages are delayed by about an election timeout in both directions. The others continue.
duration: 20s
# etcd's settings: 100 ms ticks, an election timeout of ten ticks, CheckQuorum with voter stickiness, pre-vote.
protocol: {name: etcd-cluster, nodes: 3}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, degrade: {from: n2, latency: {uniform: [900ms, 1500ms]}}, for: 6s}
  - {at: 3s, degrade: {from: n1, to: n2, latency: {uniform: [900ms, 1500ms]}}, for: 6s}
preconditions: [leaderships >= 1]
expect:
  # Its pre-votes are rejected, because the others have a live leader.
  leader_changes: 0
liveness: {heal_at: 15s, within: 5s}
