# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: etcd-naive-blind-put-crash
description: An election from a tutorial, with an unguarded Put. The only leader crashes, and every contender that is notified puts its own name.
duration: 25s
seed: 1  # with a few other seeds, one is notified so late that it finds the next leader
protocol: {name: etcd-naive-blind-put, preset: etcd-3.5, nodes: 3, servers: 3, ttl: 5s}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
faults:
  # n2 and n3 join once n1 is the leader.
  - {at: 0s, crash: [n2, n3], for: 4s}
  - {at: 10s, crash: n1}
preconditions: [leaderships >= 2, split_brain_time >= 5s]
expect:
  split_brain_incidents: ">= 1"
  violations.exclusive_leadership: ">= 1"
