# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: quorum-loss-both
description: The leader and everybody else hear one follower only; the leader steps down by itself, and then the one in the middle may be elected.
duration: 27s
# As in etcd, where CheckQuorum is both: the leader steps down, and voters stick to a leader that they hear.
protocol: {name: raft, nodes: 5, election_timeout: [500ms, 1s], heartbeat_interval: 100ms, pre_vote: true, check_quorum: true, voter_stickiness: true}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 2s, partition: [[n1], [n3], [n4], [n5]], for: 20s, description: all hear n2 and nobody else}
# Nobody but n2 can lead now.
preconditions: [leader_changes >= 1]
expect:
  # Omni-Paxos, Table 1 and its artifact: recovery within 8 election timeouts, of 500 ms.
  # In one run of some hundred, split votes make it twice as long.
  detail.outages.system.longest: < 8s
liveness: {heal_at: 23s, within: 4s}
