# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: quorum-loss-omni-paxos
description: Only n2 reaches a majority, and the leader still reaches n2. In Omni-Paxos, n2 takes over.
duration: 30s
protocol: {name: omni-paxos, nodes: 5, election_timeout: 500ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
faults:
  - {at: 1ms, campaign: n1}
  - {at: 10s, partition: [[n1], [n3], [n4], [n5]], for: 15s, description: all hear n2 and nobody else}
preconditions: [outages >= 1]
expect:
  longest_outage: < 4s  # 8 rounds of 500 ms
