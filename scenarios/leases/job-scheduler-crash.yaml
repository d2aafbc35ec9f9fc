# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: job-scheduler-crash
description: The scheduler dies; the next one starts late what was due meanwhile, and nothing twice.
duration: 16s
protocol: {name: lock-server, ttl: 3s, poll_interval: 100ms}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: job-scheduler, interval: 250ms, late_after: 100ms}
faults:
  - {at: 8s, crash: leader}
preconditions: [leader_changes >= 1]
expect:
  detail.violations.assumptions_broken: 0
  # Those that were due meanwhile are late, all of them at once; none runs twice, none is forgotten.
  detail.anomalies.jobs_run_twice: 0
  detail.anomalies.jobs_missed: 0
  detail.anomalies.late_starts: [7, 14]
  detail.anomalies.late_start.max: [1.7s, 3.4s]
