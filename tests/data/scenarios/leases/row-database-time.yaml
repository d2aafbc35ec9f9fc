# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: row-database-time
description: The standbys' clocks are 10 s ahead, but the database checks expiry with its own clock. The leader is unaffected.
duration: 20s
protocol: {name: lease, ttl: 3s, renew_interval: 1s, poll_interval: 250ms}
network: {latency: {uniform: [1ms, 2ms]}}
workload: {name: external-store, rate: 10/s}
faults:
  - {at: 8s, clock: {of: followers, step: 10s}}
preconditions: [accepted_writes >= 100]
expect:
  violations.assumptions_broken: 0
  leader_changes: 0
