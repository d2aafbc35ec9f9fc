# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: blackhole-leader
description: The leader is isolated; it steps down within two timeouts, and another is elected.
duration: 20s
# etcd's settings: 100 ms ticks, an election timeout of ten ticks, CheckQuorum with voter stickiness, pre-vote.
protocol: {name: etcd-cluster, nodes: 3}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, isolate: leader, for: 6s}
preconditions: [leader_changes >= 1]
expect:
  # The quorum check runs every second, and fails after a second without replies. The others elect after 900 ms at
  # the earliest.
  stale_leader_time: <= 1200ms
  longest_outage: < 5s
liveness: {heal_at: 15s, within: 5s}
