# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 2
name: blackhole-leader-no-check-quorum
description: The same without CheckQuorum; the old leader thinks that it leads until the cut heals.
duration: 20s
# As etcd runs: ticks of 100 ms, timeouts of ten, CheckQuorum with voters that stick to their leader, pre-vote.
protocol: {name: raft, nodes: 3, tick: 100ms, election_ticks: 10, heartbeat_ticks: 1, pre_vote: true, leadership_transfer: true}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, isolate: leader, for: 6s}
preconditions: [leader_changes >= 1]
expect:
  # From the election of the other one, two to four seconds after the cut, to the heal.
  detail.overlaps.longest: ">= 2s"
liveness: {heal_at: 15s, within: 5s}
