# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: transfer-to-slow
description: Leadership is transferred to a lagging server, which is brought up to date first.
duration: 20s
# The link must work as soon as it heals, while etcd's TCP would still back off. So this is plain Raft with etcd's settings.
protocol: {name: raft, nodes: 3, election_timeout: [1s, 1900ms], heartbeat_interval: 100ms, pre_vote: true, check_quorum: true, voter_stickiness: true, leadership_transfer: true}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 2s, isolate: n2, for: 3s}
  - {at: 5001ms, transfer: leader, to: n2}
preconditions: [leader_changes >= 1]
expect:
  leader_changes: 1
  longest_outage: < 500ms
liveness: {heal_at: 15s, within: 5s}
