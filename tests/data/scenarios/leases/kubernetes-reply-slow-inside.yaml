# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: kubernetes-reply-slow-inside
description: The API server's replies take 400 ms. The leader times its lease from the reply, and still stops before a standby takes over.
duration: 32s
protocol: {name: kubernetes, lease_duration: 5s, renew_deadline: 3s, retry_period: 100ms, request_timeout: 3s}
network: {latency: 1ms}
workload: {name: external-store, rate: 10/s}
faults:
  - {at: 10s, degrade: {from: s1, to: leader, latency: 400ms}, for: 10s, description: slow replies}
  - {at: 20s, isolate: leader, for: 8s}
preconditions: [leader_changes >= 1]
expect:
  stale_writes: ">= 0"  # writes into the partition are still on their way at the end
  violations.assumptions_broken: 0
  # The leader acts until 3.1 s after the reply, which is 3.5 s after the renewal. Standbys wait at least 4 s from
  # the renewal, because they may miss those within the same second.
  stale_leader_time: 0s
