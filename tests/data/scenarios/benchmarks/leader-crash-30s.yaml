# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: leader-crash-30s
description: The leader is killed; the others must replace it.
duration: 30s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}, loss: 0.1%}
clocks: {drift: {uniform: [-100ppm, 100ppm]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 100/s}
faults:
  - {at: 8s..12s, crash: leader, for: 5s}
  - {at: 20s..22s, partition: [[leader], [others]], for: 3s}
preconditions: [leader_changes >= 2]
expect:
  election_time: < 1s
  failed_writes: "<= 5%"
