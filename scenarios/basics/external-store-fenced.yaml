# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: external-store-fenced
description: A leader is paused just before it writes to a store. The store uses the term as a fencing token and rejects the stale write.
duration: 30s
protocol: {name: raft, nodes: 5, election_timeout: 150ms..300ms, heartbeat_interval: 50ms}
network: {latency: 1ms..5ms}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: external-store, rate: 20/s, work: 40ms, fenced: true}
faults:
  - {every: 4s, until: 25s, pause: leader, for: 2s, description: pause before a write}
# The run is meaningful only if stale writes reached the store and were rejected.
preconditions: [leader_changes >= 1, rejected_writes >= 1]
expect:
  stale_writes: 0
