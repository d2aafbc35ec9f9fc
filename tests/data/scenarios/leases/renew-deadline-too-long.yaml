# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: renew-deadline-too-long
description: The renew deadline is longer than the lease, so a successor is elected while the leader is still trying to renew.
duration: 60s
protocol: {name: kubernetes, lease_duration: 15s, renew_deadline: 25s, retry_period: 2s, unsafe: true}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: external-store, rate: 5/s}
faults:
  - {at: 25s, isolate: leader, for: 30s}
preconditions: [leader_changes >= 1]
expect:
  stale_writes: ">= 0"  # writes into the partition are still on their way at the end
  violations: 0
  # The configuration is invalid: client-go rejects a renew deadline that is not shorter than the lease.
  violations.assumptions_broken: ">= 1"
  # The leader acts for 27 s after its last renewal. A standby takes over after 15 s, plus up to two polls of 2 s to
  # 4.4 s.
  split_brain_time: [3s, 14s]
