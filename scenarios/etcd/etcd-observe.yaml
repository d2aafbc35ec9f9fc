# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: etcd-observe
description: Contenders that also watch who leads (Observe) know the next leader at once; those that only campaign never learn it.
duration: 30s
protocol: {name: etcd-election, preset: etcd-3.5, nodes: 3, servers: 3, ttl: 5s, observe: true}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
faults:
  - {at: 12s, crash: leader}
preconditions: [leader_changes >= 1]
expect:
  detail.overlaps: 0
  detail.elections.not_recovered: 0
  # TTL and the lessor's half second at most; the watchers hear of the deletion with whoever is next, and look.
  detail.election.announced.longest: [">= 3s", "<= 5.6s"]
