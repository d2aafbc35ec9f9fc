# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: constrained-multi-paxos
description: The leader is isolated, and only n2, which lost contact with it earlier, reaches a majority. In Multi-Paxos, n2 takes over regardless of its log.
duration: 30s
protocol: {name: multi-paxos, nodes: 5, election_timeout: [500ms, 510ms], heartbeat_interval: 100ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
faults:
  - {at: 1ms, campaign: n1}
  - {at: 9700ms, cut: {from: [n1], to: [n2]}, for: 15300ms}
  - {at: 9700ms, cut: {from: [n2], to: [n1]}, for: 15300ms}
  - {at: 10s, partition: [[n1], [n3], [n4], [n5]], for: 15s, description: all but the leader hear n2}
preconditions: [outages >= 1]
expect:
  longest_outage: < 4s  # 8 rounds of 500 ms
