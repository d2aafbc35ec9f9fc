# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: job-scheduler-partition
description: The scheduler is cut off from the lock server; it goes on until its lease is over, and hands over almost in time.
duration: 16s
protocol: {name: lock-server, ttl: 3s, poll_interval: 100ms}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: job-scheduler, interval: 250ms, late_after: 100ms}
faults:
  - {at: 8s, cut: {from: leader, to: s1}, for: 6s}
  - {at: 8s, cut: {from: s1, to: leader}, for: 6s}
preconditions: [leader_changes >= 1]
expect:
  detail.violations.assumptions_broken: 0
  # It goes on for as long as its lease lasts, so that less is late than after a crash.
  detail.anomalies.jobs_run_twice: 0
  detail.anomalies.jobs_missed: 0
  detail.anomalies.late_starts: < 5
