# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: row-client-time
description: Contenders compare the row's expiry with their own wall clocks; one that is 10 s ahead takes a lease that runs.
duration: 20s
protocol:
  {name: database-row, ttl: 3s, renew_interval: 1s, poll_interval: 250ms, time: client, unsafe: true}
network: {latency: {uniform: [1ms, 2ms]}}
workload: {name: job-scheduler, interval: 500ms, late_after: 200ms}
faults:
  - {at: 8s, clock: {of: followers, step: 10s}}
preconditions: [leader_changes >= 1]
expect:
  detail.violations: 0
  detail.violations.assumptions_broken: ">= 1"
  # Until the old holder renews, in vain: up to a second later.
  detail.overlaps.longest: < 1.1s
  # Two jobs a second are due in that time; whether one is written late is luck.
  stale_writes: 0..3
