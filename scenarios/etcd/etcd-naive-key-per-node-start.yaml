# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: etcd-naive-key-per-node-start
description: An election from a tutorial, where each node puts its own key and leads if the key was new. All nodes lead.
duration: 4s
protocol: {name: etcd-naive-key-per-node, preset: etcd-3.5, nodes: 3, servers: 3, ttl: 5s}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
preconditions: [detail.leaderships >= 3]
expect:
  split_brain_incidents: ">= 1"
  split_brain_time: ">= 1s"
