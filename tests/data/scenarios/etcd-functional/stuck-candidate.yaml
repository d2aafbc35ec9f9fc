# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 2
name: stuck-candidate
description: A server that counted up its term alone comes back; the others' answers free it, at the price of one election.
duration: 20s
# As etcd runs: ticks of 100 ms, timeouts of ten, CheckQuorum with voters that stick to their leader, no pre-vote.
protocol: {name: raft, nodes: 3, tick: 100ms, election_ticks: 10, heartbeat_ticks: 1, check_quorum: true, voter_stickiness: true, leadership_transfer: true}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, isolate: n3, for: 6s}
preconditions: [detail.elections >= 2]
expect:
  detail.elections: 2
  detail.highest_term: ">= 5"
  detail.outages.system.longest: < 4s
liveness: {heal_at: 15s, within: 5s}
