# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 2
name: remove-leader
description: The leader is removed by its own log; it steps down when that is committed, and another one is elected.
duration: 20s
# As etcd runs: ticks of 100 ms, timeouts of ten, CheckQuorum with voters that stick to their leader, pre-vote.
protocol: {name: raft, nodes: 4, tick: 100ms, election_ticks: 10, heartbeat_ticks: 1, pre_vote: true, check_quorum: true, voter_stickiness: true, leadership_transfer: true, membership: single, voters: 3}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, members: {remove: leader}}
preconditions: [leader_changes >= 1]
expect:
  detail.outages.system.longest: < 5s
