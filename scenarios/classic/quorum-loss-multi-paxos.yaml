# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: quorum-loss-multi-paxos
description: Only n2 reaches a majority, and the leader still reaches n2. Multi-Paxos is stuck, because n2 does not campaign while the owner of the highest ballot is alive.
duration: 30s
protocol: {name: multi-paxos, nodes: 5, election_timeout: [500ms, 510ms], heartbeat_interval: 100ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
faults:
  - {at: 1ms, campaign: n1}
  - {at: 10s, partition: [[n1], [n3], [n4], [n5]], for: 15s, description: all hear n2 and nobody else}
preconditions: [outages >= 1]
expect:
  longest_outage: ">= 14.2s"  # 95 % of the partition
