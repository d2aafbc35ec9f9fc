# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: etcd-observe
description: Contenders that call Observe learn of the next leader at once. Those that only call Campaign never do.
duration: 30s
protocol: {name: etcd, preset: etcd-3.5, nodes: 3, servers: 3, ttl: 5s, observe: true}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
faults:
  - {at: 12s, crash: leader}
preconditions: [leader_changes >= 1]
expect:
  stale_leader_time: 0s
  not_recovered: 0
  # At most the TTL plus the lessor's 0.5 s scan. When the observers learn of it is not a metric, but the column
  # announced_s, which tests/scenarios/test_failovers.py checks.
  election_time: [">= 3s", "<= 5.6s"]
