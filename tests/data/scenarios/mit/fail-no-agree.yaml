# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: fail-no-agree
description: Three of five are isolated; the leader takes commands that it cannot commit, and they are not lost silently (TestFailNoAgree).
duration: 9s
protocol: {name: raft, nodes: 5, election_timeout: [300ms, 600ms], heartbeat_interval: 100ms}
network: {latency: {uniform: [100us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 2s, isolate: majority without the leader, for: 2s}
preconditions: [outages >= 1]
expect:
  gaps.no_majority: ">= 1900ms"
  # No client was told that these commands succeeded.
  operations.info: ">= 1"
liveness: {heal_at: 5s, within: 4s}
