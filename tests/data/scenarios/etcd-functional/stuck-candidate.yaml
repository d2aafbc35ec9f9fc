# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: stuck-candidate
description: An isolated server rejoins with a higher term. The others' replies bring it back in, at the cost of one election.
duration: 36s
# etcd's settings: 100 ms ticks, an election timeout of ten ticks, CheckQuorum with voter stickiness, no pre-vote.
protocol: {name: etcd-cluster, nodes: 3, pre_vote: false}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, isolate: n3, for: 6s}
preconditions: [leader_changes >= 1]
expect:
  leader_changes: 1
  highest_term: ">= 5"
# n3 cannot win with its old log, but each of its campaigns restarts the others' timers, as in etcd. It times out
# first in about a third of the rounds, which last up to 2 s. Twelve such rounds in a row are too rare to be seen.
liveness: {heal_at: 10s, within: 24s}
