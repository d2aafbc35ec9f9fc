# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: leader-crash-2s
description: A short trial of one leader crash, with no workload, for sweeps over thousands of seeds.
warm_up: 0s  # keeps each run short; Raft's random timeouts vary the timing
duration: 2s
protocol: {name: raft, nodes: 5, election_timeout: 150ms..300ms, heartbeat_interval: 50ms}
network: {latency: 1ms..5ms}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
faults:
  - {at: 1s, crash: leader}
preconditions: [leader_changes >= 1]
expect:
  # The second leader is elected before the run ends.
  election_time: < 1s
