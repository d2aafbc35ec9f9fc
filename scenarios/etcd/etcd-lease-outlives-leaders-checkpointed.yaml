# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: etcd-lease-outlives-leaders-checkpointed
description: The same where the leader replicates every two seconds what remains of the leases; the next leader goes on from there.
duration: 150s
protocol: {name: etcd-election, preset: etcd-3.5, nodes: 2, servers: 3, ttl: 20s, lease_checkpoint_interval: 2s}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
faults:
  - {at: 20s, crash: leader}
  # Another leader every TTL / 2; the last but one change is at 140 s.
  - {every: 10s, first: 21s, pause: service leader, for: 4s}
preconditions: [leader_changes >= 1]
expect:
  detail.overlaps: 0
  # Of ten seconds up to three go to an election, two to the last checkpoint (in whole seconds, rounded up), and one
  # is what a new leader adds: at least four of the 20 s pass, so that five rounds and the rest of one are enough.
  detail.election.elected.longest: [">= 21s", "<= 62s"]
