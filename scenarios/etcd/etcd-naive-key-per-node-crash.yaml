# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: etcd-naive-key-per-node-crash
description: The same under a plain crash of the one with the highest revision; the others had never stopped.
duration: 6s
protocol: {name: etcd-naive-key-per-node, preset: etcd-3.5, nodes: 3, servers: 3, ttl: 5s}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
faults:
  - {at: 3s, crash: leader, restart_after: 1s}
preconditions: [detail.leaderships >= 3]
expect:
  detail.overlaps: ">= 1"
