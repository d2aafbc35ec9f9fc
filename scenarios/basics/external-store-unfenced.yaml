# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: external-store-unfenced
description: A leader is paused between checking that it leads and writing to a store; its late write is accepted.
duration: 30s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: external-store, rate: 20/s, work: 40ms, fenced: false}
faults:
  - {every: 4s, until: 25s, pause: leader, for: 2s, description: between the check that it leads and the write}
preconditions: [leader_changes >= 1, detail.overlaps >= 1]
expect:
  # Raft itself is not at fault.
  same_term: 0
  # The leader is at work for 40 ms of every 50 ms: of six pauses some begin in between. The write goes out
  # on waking up, 2 s later, when the store has taken writes of the new leader. This is the flaw to be seen.
  stale_writes: ">= 1"
  detail.writes.refused: 0
