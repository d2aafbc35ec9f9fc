# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: etcd-naive-key-per-node-crash
description: An election from a tutorial, with one key per node. The node with the highest revision crashes, and the others were leading all along.
duration: 6s
protocol: {name: etcd-naive-key-per-node, preset: etcd-3.5, nodes: 3, servers: 3, ttl: 5s}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
faults:
  - {at: 3s, crash: leader, for: 1s}
preconditions: [leaderships >= 3]
expect:
  split_brain_incidents: ">= 1"
  violations.exclusive_leadership: ">= 1"
