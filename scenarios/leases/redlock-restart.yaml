# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: redlock-restart
description: >-
  One of the Redis nodes that granted the lock restarts without its data. A second client can then acquire the
  lock too.
warm_up: 0s  # the first partition decides who gets the lock
duration: 20s
protocol: {name: redlock, ttl: 10s, node_timeout: 20ms}
network: {latency: 1ms}
workload: {name: external-store, rate: 20/s}
faults:
  # s4 and s5 are unreachable while the lock is acquired, so the holder's majority is s1, s2 and s3.
  - {at: 0s, partition: [[s4, s5], [others]], for: 5s}
  - {at: 5.2s, partition: [leader, others], for: 4s}
  - {at: 5.3s, crash: s3, for: 10ms}
preconditions: [leader_changes >= 1]
expect:
  split_brain_time: "> 0s"
  stale_writes: "> 0"
  stale_leader_time: "> 0s"
