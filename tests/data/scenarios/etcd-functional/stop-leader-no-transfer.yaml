# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 2
name: stop-leader-no-transfer
description: The leader ends without handing over; the others wait for their timeouts.
duration: 20s
# As etcd runs: ticks of 100 ms, timeouts of ten, CheckQuorum with voters that stick to their leader, pre-vote.
protocol: {name: raft, nodes: 3, tick: 100ms, election_ticks: 10, heartbeat_ticks: 1, pre_vote: true, check_quorum: true, voter_stickiness: true}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, stop: leader, restart_after: 3s}
preconditions: [leader_changes >= 1]
expect:
  # Nobody campaigns before nine ticks; two timeouts of a second, and more if votes are split.
  detail.outages.system.longest: 700ms..4s
liveness: {heal_at: 15s, within: 5s}
