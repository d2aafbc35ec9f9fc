# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: figure-8
description: Leaders die right after they took a command, and servers come back in time for a quorum (TestFigure8).
duration: 18s
protocol: {name: raft, nodes: 5, election_timeout: [300ms, 600ms], heartbeat_interval: 100ms}
network: {latency: {uniform: [100us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 40/s}
faults:
  # Raft Figure 8: an entry from an earlier term must not be committed by counting replicas.
  - {when: {event: leader_elected}, delay: 0ms, jitter: 150ms, times: 40, crash: that node, for: 1200ms}
preconditions: [leader_changes >= 7]
expect:
  same_term: 0
liveness: {heal_at: 13s, within: 4s}
