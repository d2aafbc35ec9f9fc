# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: row-client-time
description: >-
  Nodes compare the lease's expiry time with their own wall clocks. A node whose clock is 10 s ahead takes
  over a lease that is still valid.
duration: 20s
protocol:
  {name: lease, ttl: 3s, renew_interval: 1s, poll_interval: 250ms, time: client, unsafe: true}
network: {latency: 1ms..2ms}
workload: {name: job-scheduler, interval: 500ms, late_after: 200ms}
faults:
  - {at: 8s, clock: {of: followers, step: 10s}}
preconditions: [leader_changes >= 1]
expect:
  violations: 0
  violations.assumptions_broken: ">= 1"
  # Split brain lasts until the old holder's next renewal fails, up to 1 s later.
  split_brain_time: < 1.1s
  # Two jobs are due per second, so whether one causes a stale write depends on the seed.
  stale_writes: 0..3
