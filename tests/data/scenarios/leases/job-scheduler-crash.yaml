# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: job-scheduler-crash
description: The job scheduler crashes. Its successor starts the overdue jobs late, and no job runs twice.
duration: 16s
protocol: {name: lock-server, ttl: 3s, poll_interval: 100ms}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: job-scheduler, interval: 250ms, late_after: 100ms}
faults:
  - {at: 8s, crash: leader}
preconditions: [leader_changes >= 1]
expect:
  violations.assumptions_broken: 0
  # Jobs that were due during the outage start late, all at once. No job runs twice or is missed.
  anomalies.jobs_run_twice: 0
  anomalies.jobs_missed: 0
  anomalies.late_starts: [7, 14]
  anomalies.late_start.max: [1.7s, 3.4s]
