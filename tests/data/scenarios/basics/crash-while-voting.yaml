# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: crash-while-voting
description: Servers are killed while saving a new term or vote, before it is durable, and may be asked for their vote again.
duration: 15s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - when: {event: saving, record: hard_state}
    crash: that node
    for: 20ms
    times: 8
    description: between the write and its fsync
  - {at: 7s, crash: leader, for: 5s}
  - when: {event: saving, record: hard_state, nth: 2}
    delay: 500us
    times: 20
    crash: that node
    for: 20ms
preconditions: [leaderships >= 2]
expect:
  # A vote is sent only once it is durable, so no server votes twice in a term.
  same_term: 0
  # After the 28 crashes, elections proceed normally.
  not_recovered: 0
liveness: {heal_at: 12s, within: 2s}
