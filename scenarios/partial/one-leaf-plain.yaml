# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: one-leaf-plain
description: One of five servers is down and the leader reaches one follower only; the others elect another leader, if the old one does not get in their way.
duration: 27s
protocol: {name: raft, nodes: 5, election_timeout: [500ms, 1s], heartbeat_interval: 100ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n4}
  - {at: 1s, crash: n5, host: down}
  # n1, n2 and n3 hear each other, n2 hears the leader as well.
  - {at: 2s, partition: [[n4], [n1, n3]], for: 20s}
preconditions: [leader_changes >= 1]
expect:
  # Howard and Abraham, 2020, second example.
  # All terms meet at n2, so that n4 disturbs the others until one of them wins: one round in two or three.
  detail.outages.system.longest: < 15s
liveness: {heal_at: 23s, within: 4s}
