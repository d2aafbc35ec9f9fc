# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: slow-leader
description: The leader's process slows down by a factor of 1000. Its heartbeats arrive late, and a new leader is elected.
duration: 20s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
nodes: {service_time: 50us}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 8s..9s, slow: leader, factor: 1000x, for: 5s}
preconditions: [leader_changes >= 1]
expect:
  # This is longer than an election after a crash, because each message queued in the slow process takes 50 ms.
  downtime: < 2s
