# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: redlock-restart
description: A Redis node restarts without its data while it counts for the holder's majority; another one locks it too.
duration: 20s
protocol: {name: redlock, ttl: 10s, persistence: none, restart_wait: false, unsafe: true, node_timeout: 20ms}
network: {latency: 1ms}
workload: {name: external-store, rate: 20/s}
faults:
  # While the holder locks, s4 and s5 cannot be reached: its majority is s1, s2 and s3.
  - {at: 0s, partition: [[s4, s5], [others]], for: 5s}
  - {at: 5.2s, partition: [[leader], [others]], for: 4s}
  - {at: 5.3s, crash: s3, restart_after: 10ms}
preconditions: [leader_changes >= 1]
expect:
  detail.violations: 0
  stale_writes: "> 0"
  detail.violations.assumptions_broken: ">= 1"
  detail.overlaps: ">= 1"
