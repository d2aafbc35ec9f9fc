# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: stop-leader
description: The leader is stopped and transfers leadership first, which takes round trips instead of an election timeout.
duration: 20s
# etcd's settings: 100 ms ticks, an election timeout of ten ticks, CheckQuorum with voter stickiness, pre-vote.
protocol: {name: etcd-cluster, nodes: 3}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, stop: leader, for: 3s}
accept: [instant-stop]
preconditions: [leader_changes >= 1]
expect:
  # Two round trips of up to 2 ms and two writes of some milliseconds, instead of a timeout of a second.
  longest_outage: < 100ms
liveness: {heal_at: 15s, within: 5s}
