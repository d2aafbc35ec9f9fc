# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: 05-etcd-recipe
title: How do nodes elect a leader through etcd?
description: >-
  etcd is a consistent, replicated key-value store, and each node puts a key with its own name into it. In the
  recipe from etcd's client library, the owner of the oldest key leads. In the recipe from many tutorials, a
  node leads if its key did not exist before.
warm_up: 0s
duration: 10s
names: {s1: etcd1, s2: etcd2, s3: etcd3}
protocol: {name: etcd-naive-key-per-node, ttl: 5s}
network: {latency: 1ms..5ms}
preconditions: [leaderships >= 3]
expect:
  # All lead from the moment at which etcd has a leader of its own.
  split_brain_time: ">= 1s"
  violations.exclusive_leadership: ">= 1"
