# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: etcd-naive-blind-put-start
description: An election from a tutorial, where a node that finds no leader puts its name unguarded. All nodes that check at the same time lead.
duration: 10s
seed: 1  # with a few other seeds, no two nodes check at the same time
protocol: {name: etcd-naive-blind-put, preset: etcd-3.5, nodes: 3, servers: 3, ttl: 5s}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
preconditions: [split_brain_time >= 5s]
expect:
  split_brain_incidents: ">= 1"
  violations.exclusive_leadership: ">= 1"
