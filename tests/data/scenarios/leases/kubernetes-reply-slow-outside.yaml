# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: kubernetes-reply-slow-outside
description: The API server's replies take 2.9 s, more than the margin between lease duration and renew deadline. The result is split brain.
duration: 32s
protocol: {name: kubernetes, lease_duration: 5s, renew_deadline: 3s, retry_period: 100ms, request_timeout: 3s}
network: {latency: 1ms}
workload: {name: external-store, rate: 10/s}
faults:
  - {at: 10s, degrade: {from: s1, to: leader, latency: 2.9s}, for: 10s, description: slow replies}
  - {at: 20s, isolate: leader, for: 8s}
preconditions: [leader_changes >= 1]
expect:
  stale_writes: ">= 0"  # writes into the partition are still on their way at the end
  violations: 0
  # The leader acts until 6 s after the renewal. A standby takes over after 5 s, plus up to two polls of 100 ms to
  # 220 ms.
  split_brain_incidents: 1
  split_brain_time: [500ms, 1s]
