# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: external-store-unfenced
description: A leader is paused between its leadership check and its write to a store. The store accepts the stale write.
duration: 30s
protocol: {name: raft, nodes: 5, election_timeout: 150ms..300ms, heartbeat_interval: 50ms}
network: {latency: 1ms..5ms}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: external-store, rate: 20/s, work: 40ms, fenced: false}
faults:
  - {every: 4s, until: 25s, pause: leader, for: 2s, description: pause before a write}
preconditions: [leader_changes >= 1, stale_leader_time > 0s]
expect:
  # Raft itself is not at fault.
  same_term: 0
  # The leader spends 40 ms of every 50 ms between check and write, so some of the six pauses begin there. The write
  # is sent when the leader resumes 2 s later, after the store has accepted writes from the new leader. This is the
  # flaw that the scenario demonstrates.
  stale_writes: ">= 1"
  split_brain_incidents: ">= 1"  # on waking
  rejected_writes: 0
