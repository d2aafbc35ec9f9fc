# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: job-scheduler-partition
description: The job scheduler is partitioned from the lock server. It works until its lease expires, so the handover is almost seamless.
duration: 16s
protocol: {name: lock-server, ttl: 3s, poll_interval: 100ms}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: job-scheduler, interval: 250ms, late_after: 100ms}
faults:
  - {at: 8s, cut: {from: leader, to: s1}, for: 6s}
  - {at: 8s, cut: {from: s1, to: leader}, for: 6s}
preconditions: [leader_changes >= 1]
expect:
  violations.assumptions_broken: 0
  # The scheduler keeps working until its lease expires, so fewer jobs are late than after a crash.
  anomalies.jobs_run_twice: 0
  anomalies.jobs_missed: 0
  anomalies.late_starts: < 5
