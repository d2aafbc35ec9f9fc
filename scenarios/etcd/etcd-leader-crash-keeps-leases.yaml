# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: etcd-leader-crash-keeps-leases
description: etcd's leader crashes repeatedly. The leading client is unaffected, because its lease survives etcd's elections.
duration: 40s
protocol: {name: etcd, preset: etcd-3.5, nodes: 3, servers: 3, ttl: 5s}
network: {latency: 200us..1ms}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
faults:
  - {every: 8s, until: 35s, crash: service leader, for: 4s}
preconditions: [leaderships >= 1]
expect:
  leader_changes: 0
  stale_leader_time: 0s
