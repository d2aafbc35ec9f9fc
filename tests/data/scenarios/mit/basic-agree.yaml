# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: basic-agree
description: Three servers agree on client commands, within the lab's message budget (TestBasicAgree, TestConcurrentStarts, TestCount).
duration: 5s
protocol: {name: raft, nodes: 3, election_timeout: [300ms, 600ms], heartbeat_interval: 100ms}
network: {latency: {uniform: [100us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
preconditions: [operations >= 60]
expect:
  leader_changes: 0
  operations.fail: 0
  operations.info: 0
  # Heartbeats: 2 followers, 10 a second, request and answer; a command costs a client's request and answer, and two appends.
  messages_per_second: < 250/s
