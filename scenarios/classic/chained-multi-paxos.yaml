# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: chained-multi-paxos
description: The link between the leader n1 and n3 fails; n2 reaches both. In Multi-Paxos, n1 and n3 depose each other repeatedly.
duration: 30s
protocol: {name: multi-paxos, nodes: 3, election_timeout: [500ms, 510ms], heartbeat_interval: 100ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
faults:
  - {at: 1ms, campaign: n1}
  - {at: 10s, partition: [[n1], [n3]], for: 15s, description: n2 hears both}
preconditions: [detail.elections >= 2]
expect:
  leader_changes: ">= 10"
