# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: 05-etcd-recipe
title: What is wrong with the etcd recipe of many tutorials?
description: >-
  etcd is a replicated key-value store that, like ZooKeeper, is used for elections. In this recipe, each node puts a
  key with its own name into etcd, and leads if the key is new. But the names differ, so all three nodes lead,
  although nothing has failed.
duration: 10s
names: {s1: etcd1, s2: etcd2, s3: etcd3}
protocol: {name: etcd-naive-key-per-node, ttl: 5s}
network: {latency: {uniform: [1ms, 5ms]}}
preconditions: [detail.leaderships >= 3]
expect:
  # All lead from the moment at which etcd has a leader of its own.
  split_brain_time: ">= 1s"
