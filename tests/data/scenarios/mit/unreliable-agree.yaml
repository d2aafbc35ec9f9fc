# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: unreliable-agree
description: A tenth of all messages is lost and the rest are late; the servers still agree (TestUnreliableAgree).
duration: 12s
protocol: {name: raft, nodes: 5, election_timeout: [300ms, 600ms], heartbeat_interval: 100ms}
# A tenth of the requests and of the answers is lost, the rest are late by up to 26 ms.
network: {latency: {uniform: [0ms, 26ms]}, loss: 10%}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
preconditions: [operations >= 100]
expect:
  failed_writes: "<= 10%"
liveness: {heal_at: 8s, within: 4s}
