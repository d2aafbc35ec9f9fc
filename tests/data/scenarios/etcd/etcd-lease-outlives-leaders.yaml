# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: etcd-lease-outlives-leaders
description: Every new etcd leader resets all leases to their full TTL. While leaders change faster than that, a crashed client's lock is never released.
duration: 150s
protocol: {name: etcd, preset: etcd-3.5, nodes: 2, servers: 3, ttl: 20s}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
faults:
  - {at: 20s, crash: leader}
  # etcd changes its leader every TTL / 2. The second-to-last change is at 140 s.
  - {every: 10s, first: 21s, pause: service leader, for: 4s}
preconditions: [leader_changes >= 1]
expect:
  stale_leader_time: 0s
  # E09: no client is elected during the 121 s of leader changes, and then a full TTL has to pass.
  failover_time: ">= 140s"
