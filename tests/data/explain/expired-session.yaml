# A garbage collection outlasts the leader's ZooKeeper session.
schema: 3
warm_up: 0s
title: INC-4410 payouts sent twice
start: "03:10:00"
duration: 150s
names: {n1: payouts-1, n2: payouts-2, s1: zk-1, s2: zk-2, s3: zk-3, r1: ledger}
protocol: {name: zookeeper, preset: curator-5, nodes: 2, session_timeout: 30s}
network: {latency: 0.5ms..2ms}
workload: {name: external-store, rate: 2/s, work: 300ms}
faults:
  - {at: "03:11:05", pause: leader, for: 47s, description: full GC}
