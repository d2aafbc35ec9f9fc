# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: etcd-lease-outlives-leaders
description: Every new leader of etcd gives all leases their whole TTL again; while leaders change faster than that, the lock of a dead client is never free.
duration: 150s
protocol: {name: etcd-election, preset: etcd-3.5, nodes: 2, servers: 3, ttl: 20s}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
faults:
  - {at: 20s, crash: leader}
  # Another leader every TTL / 2; the last but one change is at 140 s.
  - {every: 10s, first: 21s, pause: service leader, for: 4s}
preconditions: [detail.elections >= 2]
expect:
  detail.overlaps: 0
  # E09: nobody is elected while leaders change, for 121 s; then one whole TTL has to pass.
  failover_time: ">= 140s"
