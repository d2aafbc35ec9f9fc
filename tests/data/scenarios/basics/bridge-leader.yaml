# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: bridge-leader
description: Two halves of the cluster are connected only through the leader. The cluster is unaffected.
duration: 20s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 8s, bridge: leader, for: 8s}
preconditions: [operations.ok >= 1]
expect:
  # Followers never talk to each other while there is a leader, so every link in use is intact.
  leaderships: 1
  leader_changes: 0
  outages: 0
  failed_writes: "<= 10%"
