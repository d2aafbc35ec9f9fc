# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 2
name: redlock-restart-waits
description: A Redis node restarts without its data, and grants nothing until every lock that it may have forgotten has expired.
duration: 20s
protocol: {name: redlock, ttl: 10s, restart_wait: true, node_timeout: 20ms}
network: {latency: 1ms}
workload: {name: external-store, rate: 20/s}
faults:
  # s4 and s5 are unreachable while the lock is acquired, so the holder's majority is s1, s2 and s3.
  - {at: 0s, partition: [[s4, s5], [others]], for: 5s}
  - {at: 5.2s, partition: [[leader], [others]], for: 4s}
  - {at: 5.3s, crash: s3, restart_after: 10ms}
preconditions: [accepted_writes >= 50]
expect:
  violations.assumptions_broken: 0
  stale_leader_time: 0s
