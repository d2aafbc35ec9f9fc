# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: deaf-leader-check-quorum
description: The leader can send but not receive. CheckQuorum makes it step down.
duration: 18s
# etcd's CheckQuorum combines two settings: a leader without a quorum steps down, and followers with a live leader
# ignore vote requests.
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms, check_quorum: true, voter_stickiness: true}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, isolate: n1, direction: in, for: 10s}
preconditions: [leader_changes >= 1]
expect:
  # The old leader steps down within two timeouts of 150 ms, and another is elected within two more rounds of
  # 300 ms.
  longest_outage: < 1s
liveness: {heal_at: 14s, within: 4s}
