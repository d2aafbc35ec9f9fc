# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: database-primary-crash
description: The database primary crashes. Clients wait for the next one, and no update is lost.
duration: 16s
protocol: {name: lock-server, ttl: 3s, poll_interval: 100ms}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: database-primary, rate: 40/s, work: 10ms}
faults:
  - {at: 8s, crash: leader}
preconditions: [leader_changes >= 1]
expect:
  violations.assumptions_broken: 0
  # Clients wait for the next leader. Acknowledged writes survive, and no update overwrites a value that it did not
  # read.
  stale_writes: 0
  anomalies.updates_overwritten: 0
  failed_writes: "<= 40%"
