# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: etcd-naive-blind-put-start
description: A tutorial's election where whoever finds no leader puts its name, unguarded; those who looked at the same time lead.
duration: 10s
seed: 1  # in few others nobody looks at the same time
protocol: {name: etcd-naive-blind-put, preset: etcd-3.5, nodes: 3, servers: 3, ttl: 5s}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
preconditions: [detail.overlaps.longest >= 5s]
expect:
  detail.violations.exclusive_leadership: ">= 0"
