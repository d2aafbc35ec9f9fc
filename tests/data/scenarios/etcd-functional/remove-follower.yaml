# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 2
name: remove-follower
description: A follower dies for good; it is removed, and a fourth server takes its place.
duration: 20s
# As etcd runs: ticks of 100 ms, timeouts of ten, CheckQuorum with voters that stick to their leader, pre-vote.
protocol: {name: raft, nodes: 4, tick: 100ms, election_ticks: 10, heartbeat_ticks: 1, pre_vote: true, check_quorum: true, voter_stickiness: true, leadership_transfer: true, membership: single, voters: 3}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 2s, crash: n2, host: down}
  - {at: 3s, members: {remove: n2}}
  - {at: 5s, members: {voters: n4}}
  # With n2 counted there would be no majority of three left; n1 and n4 are two of the three members.
  - {at: 8s, crash: n3, restart_after: 3s}
preconditions: [detail.operations >= 100]
expect:
  detail.elections: 1
  detail.outages.system.longest: < 500ms
