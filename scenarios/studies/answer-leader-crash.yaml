# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: answer-leader-crash
description: The classic answer to a leader crash is a fast election. This measures how fast it is, and what is written meanwhile.
duration: 90s
protocol: {name: raft, nodes: 3}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: external-store, rate: 10/s, work: 20ms}
faults:
  - {at: 15s..25s, crash: leader}
preconditions: [leader_changes >= 1]
expect:
  # A crashed leader cannot make stale writes.
  stale_writes: 0
  election_time: < 1s
