# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 2
name: disruptive-follower-pre-vote
description: The same with pre-vote; its term stays what it is, and nobody is disturbed.
duration: 20s
# As etcd runs: ticks of 100 ms, timeouts of ten, CheckQuorum with voters that stick to their leader, pre-vote.
protocol: {name: raft, nodes: 3, tick: 100ms, election_ticks: 10, heartbeat_ticks: 1, pre_vote: true, check_quorum: true, voter_stickiness: true, leadership_transfer: true}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, isolate: n3, direction: in, for: 6s}
preconditions: [detail.elections >= 1]
expect:
  detail.elections: 1
  detail.highest_term: 1
liveness: {heal_at: 15s, within: 5s}
