# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: etcd-lock-unfenced
description: Jepsen's etcd lock test, with a TTL of 2 s and pauses of 5 s. The holder resumes and completes a stale write.
duration: 45s
protocol: {name: etcd, preset: etcd-3.4, recipe: mutex, nodes: 3, servers: 3, ttl: 2s}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
workload: {name: external-store, rate: 10/s, work: 80ms, fenced: false}
faults:
  - {every: 9s, until: 38s, jitter: 1s, pause: leader, for: 5s}
preconditions: [leader_changes >= 2]
expect:
  # The holder spends 80 ms of every 100 ms between check and write, so some of the four pauses begin there.
  stale_writes: ">= 1"
  # If the reply to a keep-alive arrives during a pause, the client takes it for fresh when it resumes (seed 21).
  # It then leads until its next keep-alive fails.
  split_brain_incidents: 0..4
