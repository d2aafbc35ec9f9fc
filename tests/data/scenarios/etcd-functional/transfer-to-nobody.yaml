# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: transfer-to-nobody
description: Leadership is transferred to the leader itself, and then to a server that is down. The leader stays.
duration: 20s
# etcd's settings: 100 ms ticks, an election timeout of ten ticks, CheckQuorum with voter stickiness, pre-vote.
protocol: {name: etcd-cluster, nodes: 3}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 2s, transfer: leader, to: n1}
  - {at: 3s, crash: n2, for: 5s}
  - {at: 4s, transfer: leader, to: n2}
preconditions: [leaderships >= 1]
expect:
  # It takes no commands while it waits for n2, for one timeout at most.
  leader_changes: 0
  highest_term: 1
liveness: {heal_at: 15s, within: 5s}
