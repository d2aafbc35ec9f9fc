# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: etcd-naive-key-per-node-start
description: A tutorial's election where each node puts a key of its own and leads if it had no value before; all of them lead.
duration: 4s
protocol: {name: etcd-naive-key-per-node, preset: etcd-3.5, nodes: 3, servers: 3, ttl: 5s}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
preconditions: [detail.leaderships >= 3]
expect:
  detail.overlaps: ">= 1"
  detail.overlaps.longest: ">= 1s"
