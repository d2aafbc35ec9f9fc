# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: etcd-lock-unfenced
description: Jepsen's etcd lock, TTL 2 s and pauses of 5 s; the holder wakes up and writes what it had begun, unguarded.
duration: 40s
protocol: {name: etcd-election, preset: etcd-3.4, recipe: mutex, nodes: 3, servers: 3, ttl: 2s}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
workload: {name: external-store, rate: 10/s, work: 80ms, fenced: false}
faults:
  - {every: 9s, until: 38s, jitter: 1s, pause: leader, for: 5s}
preconditions: [leader_changes >= 2]
expect:
  # Of every 100 ms it works for 80: of four pauses some begin between the check and the write.
  stale_writes: ">= 1"
