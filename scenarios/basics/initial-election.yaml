# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: initial-election
description: Five servers start together and nothing goes wrong; one of them must lead, and go on leading.
duration: 15s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
preconditions: [detail.operations.ok >= 1]
expect:
  # Followers hear from the leader every 50 ms and wait for at least 150 ms: nobody has a reason to campaign again.
  detail.leaderships: 1
  leader_changes: 0
  # Five timeouts of at most 300 ms. A round fails if two timers run out within a round trip of each other,
  # about one in ten with a spread of 150 ms: four failed rounds in a row are one in ten thousand.
  detail.election.elected.longest: < 1.5s
  # What was asked for while there was no leader is answered late, but everything after that in time.
  failed_writes: "<= 10%"
