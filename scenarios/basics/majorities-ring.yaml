# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: majorities-ring
description: Every server sees a majority, and no two see the same one; plain Raft campaigns without end.
duration: 25s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 8s, ring: true, for: 10s}
preconditions: [detail.elections >= 2]
expect:
  # Each sees itself and a neighbour on each side, three of five: any of them could lead.
  detail.outages.no_majority: 0s
  # Two servers do not hear a leader, whoever it is. One of them, at least, campaigns in a higher term within
  # 300 ms unless somebody else does; the neighbours pass the term on. 10 s have 33 times 300 ms.
  detail.highest_term: ">= 25"
liveness: {heal_at: 19s, within: 5s}
