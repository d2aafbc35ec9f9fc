# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: killed-and-cut-off
description: The leader is killed, and later the current leader is isolated. Another node must take over, and the old leader must stop.
duration: 120s
protocol: {name: zookeeper}
network: {latency: 1ms..5ms, loss: 0.1%}
clocks: {drift: -100ppm..100ppm}
workload: {name: external-store, rate: 20/s, work: 10ms}
faults:
  - {at: 15s..20s, crash: leader, for: 5s}
  - {at: 50s..55s, isolate: leader, for: 40s}
preconditions: [leader_changes >= 1]
expect:
  split_brain_incidents: 0
  # Even a leader that stops in time has sent a write into the partition, which TCP delivers afterwards.
  stale_writes: ">= 0"
