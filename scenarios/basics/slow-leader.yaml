# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: slow-leader
description: The leader's process gets 1000 times as slow. Its heartbeats come late, and another leader is elected.
duration: 20s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
nodes: {service_time: 50us}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 8s..9s, slow: leader, factor: 1000x, for: 5s}
preconditions: [leader_changes >= 1]
expect:
  # Longer than an election after a crash: 50 ms for each message that waits in the slow process.
  downtime: < 2s
