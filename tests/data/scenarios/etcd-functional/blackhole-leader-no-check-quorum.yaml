# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: blackhole-leader-no-check-quorum
description: The leader is isolated. Without CheckQuorum it believes that it leads until the partition heals.
duration: 20s
# etcd cannot run without CheckQuorum, so this is plain Raft with etcd's timeouts and pre-vote.
protocol: {name: raft, nodes: 3, election_timeout: [1s, 1900ms], heartbeat_interval: 100ms, pre_vote: true, leadership_transfer: true}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, isolate: leader, for: 6s}
preconditions: [leader_changes >= 1]
expect:
  # The overlap lasts from the election, 2 to 4 s into the partition, until the heal.
  stale_leader_time: ">= 2s"
liveness: {heal_at: 15s, within: 5s}
