# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: quiet-election
description: Three servers run without faults. One is elected and stays (TestInitialElection).
duration: 4s
protocol: {name: raft, nodes: 3, election_timeout: [300ms, 600ms], heartbeat_interval: 100ms}
network: {latency: {uniform: [100us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
preconditions: [leaderships >= 1]
expect:
  leader_changes: 0
  # Nothing disturbs it: no second candidate after the first election.
  leaderships: 1
  highest_term: <= 3
  # The lab allows 60 calls a second when nothing happens; heartbeats are 20, and a call is two messages.
  messages_per_second: < 60/s
