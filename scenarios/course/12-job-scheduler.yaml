# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: 12-job-scheduler
title: What does a pause do to a job scheduler?
description: >-
  A job, such as sending an invoice, is due twice a second. Three schedulers share a lease, so that only one of them
  starts it. A new leader catches up on the jobs that nobody has started.
warm_up: 0s
duration: 16s
names: {s1: lease-db, r1: executor}
protocol: {name: lease, timeout: 3s}
network: {latency: 1ms..5ms}
workload: {name: job-scheduler, interval: 500ms, work: 499ms}
faults:
  - {at: 5.25s, pause: leader, for: 6s}
preconditions: [leader_changes >= 1]
expect:
  # Both leaders start the one job that the pause interrupted.
  anomalies.jobs_run_twice: 1
  stale_writes: ">= 1"
