# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: leader-crash-2s
description: One short trial of a leader crash, heartbeats only, for campaigns of thousands of seeds.
duration: 2s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
faults:
  - {at: 1s, crash: leader}
preconditions: [leader_changes >= 1]
expect:
  # The second leader is elected in what is left of the run.
  detail.election.elected.longest: < 1s
