# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: leader-crash
description: The leader is killed, and later its successor is partitioned. The others must replace both.
warm_up: auto
duration: 40s
protocol: {name: raft, nodes: 5}
network: {latency: 1ms..5ms, loss: 0.1%}
clocks: {drift: -100ppm..100ppm}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 5/s}
faults:
  - {at: 2s..3s, crash: leader, for: 15s}
  - {at: 21s..22s, partition: [leader, others]}
preconditions: [leader_changes >= 2]
expect:
  lost_writes: 0  # a new leader has all committed entries
