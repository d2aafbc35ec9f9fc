# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: config-updates-crash
description: The configuration publisher crashes. Subscribers keep the old configuration until a new publisher is elected.
duration: 16s
protocol: {name: lock-server, ttl: 3s, poll_interval: 100ms}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: config-updates, interval: 250ms}
faults:
  - {at: 8s, crash: leader}
preconditions: [leader_changes >= 1]
expect:
  violations.assumptions_broken: 0
  # No version number is issued twice. Subscribers keep their version while there is no leader.
  anomalies.duplicate_numbers: 0
  anomalies.older_after_newer: 0
  anomalies.staleness.max: [1.55s, 3.35s]
