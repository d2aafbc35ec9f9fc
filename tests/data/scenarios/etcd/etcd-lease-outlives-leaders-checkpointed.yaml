# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: etcd-lease-outlives-leaders-checkpointed
description: etcd changes its leader faster than the TTL, but checkpoints the remaining TTLs every 2 s. A crashed client's lease eventually expires.
duration: 150s
protocol: {name: etcd, preset: etcd-3.5, nodes: 2, servers: 3, ttl: 20s, lease_checkpoint_interval: 2s}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
faults:
  - {at: 20s, crash: leader}
  # etcd changes its leader every TTL / 2. The second-to-last change is at 140 s.
  - {every: 10s, first: 21s, pause: service leader, for: 4s}
preconditions: [leader_changes >= 1]
expect:
  stale_leader_time: 0s
  # Of every 10 s, an election takes up to 3 s, 2 s are lost since the last checkpoint (whole seconds, rounded up),
  # and the new leader adds 1 s. At least 4 of the 20 s elapse per round, so five rounds and part of another
  # suffice.
  election_time: [">= 21s", "<= 62s"]
