# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: stop-leader-no-transfer
description: The leader is stopped without a leadership transfer. The others wait for their election timeouts.
duration: 20s
# etcd always transfers the leadership, so this is plain Raft with etcd's timeouts and its other features.
protocol: {name: raft, nodes: 3, election_timeout: [1s, 1900ms], heartbeat_interval: 100ms, pre_vote: true, check_quorum: true, voter_stickiness: true}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, stop: leader, for: 3s}
preconditions: [leader_changes >= 1]
expect:
  # Nobody campaigns before 900 ms, a timeout less a heartbeat; two timeouts of a second, and more if votes are split.
  longest_outage: 700ms..4s
liveness: {heal_at: 15s, within: 5s}
