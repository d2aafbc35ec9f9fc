# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: unreliable-churn
description: Servers are isolated, die and come back all the time, while three clients write (UnreliableChurn).
duration: 17s
protocol: {name: raft, nodes: 5, election_timeout: [300ms, 600ms], heartbeat_interval: 100ms}
# A tenth of the requests and of the answers is lost, the rest are late by up to 26 ms.
network: {latency: {uniform: [0ms, 26ms]}, loss: 10%}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s, clients: 3}
faults:
  - {every: 700ms, jitter: 300ms, until: 10s, isolate: a server, for: 700ms}
  - {rate: 40/min, until: 10s, crash: a server, for: 600ms}
preconditions: [leader_changes >= 1]
expect:
  # The invariants and the clients' sessions check that acknowledged writes survive.
  violations: 0
  operations.ok: ">= 50"
liveness: {heal_at: 11s, within: 5s}
