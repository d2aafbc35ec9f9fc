# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: etcd-lock-fenced
description: Jepsen's etcd lock test, with the create revision as a fencing token. The store rejects stale writes, as a guarded transaction would.
duration: 45s
protocol: {name: etcd, preset: etcd-3.4, recipe: mutex, nodes: 3, servers: 3, ttl: 2s}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
workload: {name: external-store, rate: 10/s, work: 80ms, fenced: true}
faults:
  - {every: 9s, until: 38s, jitter: 1s, pause: leader, for: 5s}
preconditions: [leader_changes >= 2]
expect:
  stale_writes: 0
  rejected_writes: ">= 1"
