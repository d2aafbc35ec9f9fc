# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: bully-crash
description: The coordinator is killed. The next in rank leads until the first restarts and takes over again.
duration: 30s
protocol: {name: bully, nodes: 5}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
faults:
  - {at: 10s, crash: leader, for: 5s}
preconditions: [leader_changes >= 2]
expect:
  leader_changes: 2
  election_time: < 1s
  # The highest rank leads as soon as it restarts. The interim coordinator also does until it is told so.
  split_brain_incidents: 1
