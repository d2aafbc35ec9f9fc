# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: one-leaf-check-quorum
description: One of five servers is down, and the leader reaches only one follower. CheckQuorum makes the leader step down.
duration: 27s
# etcd's CheckQuorum combines two settings: a leader without a quorum steps down, and followers with a live leader
# ignore vote requests.
protocol: {name: raft, nodes: 5, election_timeout: [500ms, 1s], heartbeat_interval: 100ms, check_quorum: true, voter_stickiness: true}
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
  # Howard and Abraham, 2020, second example. Omni-Paxos (Table 1 and its artifact) reports recovery within 8
  # election timeouts of 500 ms. Split votes double that once in a few hundred runs.
  longest_outage: < 8s
liveness: {heal_at: 23s, within: 4s}
