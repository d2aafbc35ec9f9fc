# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 2
name: stop-follower-until-snapshot
description: A follower is away until what it lacks is compacted; it catches up by a snapshot.
duration: 20s
# As etcd runs: ticks of 100 ms, timeouts of ten, CheckQuorum with voters that stick to their leader, pre-vote.
protocol: {name: raft, nodes: 3, tick: 100ms, election_ticks: 10, heartbeat_ticks: 1, pre_vote: true, check_quorum: true, voter_stickiness: true, leadership_transfer: true, snapshot_entries: 50}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 30/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 2s, stop: n2, restart_after: 8s}
preconditions: [detail.operations >= 200]
expect:
  detail.elections: 1
liveness: {heal_at: 15s, within: 5s}
