# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 2
name: replica-fail-over-synchronous
description: The primary database crashes, but commits wait for a synchronous replica. The lease survives the failover.
duration: 20s
protocol:
  {name: lease, nodes: 3, ttl: 6s, renew_interval: 2s, poll_interval: 250ms, replicas: 1, synchronous: true,
   promote_after: 500ms}
network: {latency: {uniform: [1ms, 2ms]}}
workload: {name: database-primary, rate: 40/s, work: 10ms}
faults:
  - {at: 3s, crash: s1}
preconditions: [operations.ok >= 300]
expect:
  violations.assumptions_broken: 0
  stale_leader_time: 0s
  anomalies: 0
