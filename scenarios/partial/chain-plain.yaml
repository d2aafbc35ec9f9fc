# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: chain-plain
description: In a cluster of three, the link between the leader and one follower fails. In plain Raft the follower deposes the leader, possibly several times.
warm_up: 0s  # n1 must win the first election
duration: 27s
protocol: {name: raft, nodes: 3, election_timeout: 500ms..1s, heartbeat_interval: 100ms}
network: {latency: 1ms..5ms}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 2s, partition: [[n1], [n3]], for: 20s, description: partition with n2 as a bridge}
preconditions: [leader_changes >= 1]
expect:
  # A new leader is elected each time. If n2 wins it stays; if n1 wins it lasts until n3's next campaign. Omni-Paxos
  # (Table 1 and its artifact) reports recovery within 8 election timeouts of 500 ms. Split votes double that once
  # in a few hundred runs.
  longest_outage: < 8s
liveness: {heal_at: 23s, within: 4s}
