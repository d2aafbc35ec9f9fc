# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: fail-agree
description: A follower that was isolated catches up with what was committed meanwhile (TestFailAgree).
duration: 9s
protocol: {name: raft, nodes: 3, election_timeout: [300ms, 600ms], heartbeat_interval: 100ms}
network: {latency: {uniform: [100us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 2s, isolate: a follower, for: 2s}
preconditions: [operations >= 60]
expect:
  failed_writes: "<= 10%"
  operations.fail: 0
liveness: {heal_at: 5s, within: 4s}
