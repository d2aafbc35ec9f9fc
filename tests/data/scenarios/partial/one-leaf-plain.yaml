# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: one-leaf-plain
description: One of five servers is down, and the leader reaches only one follower. The others elect a new leader, although the old one can disrupt their elections.
duration: 27s
protocol: {name: raft, nodes: 5, election_timeout: [500ms, 1s], heartbeat_interval: 100ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n4}
  - {at: 1s, power_off: n5}
  # n1, n2 and n3 are fully connected. Only n2 also reaches the leader.
  - {at: 2s, partition: [[n4], [n1, n3]], for: 20s}
preconditions: [leader_changes >= 1]
expect:
  # Howard and Abraham, 2020, second example. n2 relays every term, so n4 disrupts the others until one of them
  # wins, which happens in one round in two or three.
  longest_outage: < 15s
liveness: {heal_at: 23s, within: 4s}
