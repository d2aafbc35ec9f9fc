# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: leader-mute
description: Nobody hears the leader any more, but it hears the others, and steps down as soon as one campaigns.
duration: 20s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 7s..9s, isolate: leader, direction: out, for: 5s}
preconditions: [leader_changes >= 1]
expect:
  leader_changes: 1
  detail.election.elected.longest: < 1.5s
  # The request for votes goes to the old leader too and takes 5 ms at most; winning takes at least 2 ms.
  detail.overlaps.longest: < 5ms
