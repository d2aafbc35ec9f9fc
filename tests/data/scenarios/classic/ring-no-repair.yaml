# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: ring-no-repair
description: As in Chang and Roberts' algorithm, the ring does not skip crashed nodes. After one crash, no leader is ever elected again.
duration: 20s
protocol: {name: ring, nodes: 5, fault_tolerant: false}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
faults:
  - {at: 10s, crash: leader}
preconditions: [outages >= 1]
expect:
  not_recovered: 1
  availability: < 60%
  recovery_timeouts: ">= 1"
