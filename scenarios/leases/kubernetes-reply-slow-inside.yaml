# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: kubernetes-reply-slow-inside
description: The API server's replies take 400 ms; the leader counts from them, and still stops before another one leads.
duration: 32s
protocol: {name: kubernetes, lease_duration: 3s, renew_deadline: 2s, retry_period: 100ms, request_timeout: 2s}
network: {latency: 1ms}
workload: {name: external-store, rate: 10/s}
faults:
  - {at: 10s, degrade: {from: s1, to: leader, latency: 400ms}, for: 10s, description: slow replies}
  - {at: 20s, isolate: leader, for: 8s}
preconditions: [leader_changes >= 1]
expect:
  detail.violations.assumptions_broken: 0
  # It acts for 2.1 s after the reply, 2.5 s after the renewal; others wait for 3 s from then.
  detail.overlaps: 0
