# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: row-database-time
description: The same clocks, but the database compares, with its own; contenders' clocks do not matter.
duration: 20s
protocol: {name: database-row, ttl: 3s, renew_interval: 1s, poll_interval: 250ms}
network: {latency: {uniform: [1ms, 2ms]}}
workload: {name: external-store, rate: 10/s}
faults:
  - {at: 8s, clock: {of: followers, step: 10s}}
preconditions: [detail.writes.accepted >= 100]
expect:
  detail.violations.assumptions_broken: 0
  leader_changes: 0
