# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: chain-check-quorum
description: In a cluster of three, the link between the leader and one follower fails. With CheckQuorum the follower is ignored, but its term grows and deposes the leader after the heal.
duration: 27s
# etcd's CheckQuorum combines two settings: a leader without a quorum steps down, and followers with a live leader
# ignore vote requests.
protocol: {name: raft, nodes: 3, election_timeout: [500ms, 1s], heartbeat_interval: 100ms, check_quorum: true, voter_stickiness: true}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 2s, partition: [[n1], [n3]], for: 20s, description: n2 hears both}
preconditions: [leader_changes >= 1]
expect:
  # n3 starts a new term every 500 ms to 1 s for 20 s. One election follows the heal.
  highest_term: ">= 15"
  leader_changes: 1
  # Omni-Paxos (Table 1 and its artifact) reports recovery within 8 election timeouts of 500 ms. Split votes double
  # that once in a few hundred runs.
  longest_outage: < 8s
liveness: {heal_at: 23s, within: 4s}
