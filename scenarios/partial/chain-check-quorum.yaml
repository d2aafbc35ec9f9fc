# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: chain-check-quorum
description: Of three servers the leader and a follower lose each other; the one in the middle ignores the follower, whose term grows; it deposes the leader when the cut heals.
duration: 27s
# As in etcd, where CheckQuorum is both: the leader steps down, and voters stick to a leader that they hear.
protocol: {name: raft, nodes: 3, election_timeout: [500ms, 1s], heartbeat_interval: 100ms, check_quorum: true, voter_stickiness: true}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 2s, partition: [[n1], [n3]], for: 20s, description: n2 hears both}
preconditions: [detail.elections >= 2]
expect:
  # A term for every 500 ms to 1 s of the 20 s; and one election, after the cut.
  detail.highest_term: ">= 15"
  detail.elections: 2
  # Omni-Paxos, Table 1 and its artifact: recovery within 8 election timeouts, of 500 ms.
  # In one run of some hundred, split votes make it twice as long.
  detail.outages.system.longest: < 8s
liveness: {heal_at: 23s, within: 4s}
