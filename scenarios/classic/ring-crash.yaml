# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: ring-crash
description: The leader of a ring election is killed. The ring skips it, and the largest remaining id is elected.
duration: 20s
protocol: {name: ring, nodes: 5}
network: {latency: 1ms..5ms}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
faults:
  - {at: 10s, crash: leader}
preconditions: [leader_changes >= 1]
expect:
  election_time: < 1s
