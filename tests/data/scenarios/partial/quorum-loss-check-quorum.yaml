# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: quorum-loss-check-quorum
description: All servers, including the leader, reach only the follower n2. CheckQuorum makes the leader step down, and n2 is elected.
duration: 27s
# etcd's CheckQuorum combines two settings: a leader without a quorum steps down, and followers with a live leader
# ignore vote requests.
protocol: {name: raft, nodes: 5, election_timeout: [500ms, 1s], heartbeat_interval: 100ms, check_quorum: true, voter_stickiness: true}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 2s, partition: [[n1], [n3], [n4], [n5]], for: 20s, description: all hear n2 and nobody else}
# Only n2 can lead now.
preconditions: [leader_changes >= 1]
expect:
  # Omni-Paxos (Table 1 and its artifact) reports recovery within 8 election timeouts of 500 ms. Split votes double
  # that once in a few hundred runs.
  longest_outage: < 8s
liveness: {heal_at: 23s, within: 4s}
