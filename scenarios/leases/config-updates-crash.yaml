# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: config-updates-crash
description: The publisher dies; subscribers keep an old configuration until there is another publisher.
duration: 16s
protocol: {name: lock-server, ttl: 3s, poll_interval: 100ms}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: config-updates, interval: 250ms}
faults:
  - {at: 8s, crash: leader}
preconditions: [leader_changes >= 1]
expect:
  detail.violations.assumptions_broken: 0
  # No number is given out twice; subscribers keep what they have while nobody leads.
  detail.anomalies.duplicate_numbers: 0
  detail.anomalies.older_after_newer: 0
  detail.anomalies.staleness.max: [1.8s, 3.6s]
