# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: zk-session-expiry-while-paused
description: The leading client is paused for longer than its session. It resumes as a leader, and only fencing stops its writes.
duration: 40s
protocol: {name: zookeeper, session_timeout: 4s}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
workload: {name: external-store, rate: 20/s, fenced: true}
faults:
  - {at: 12s, pause: leader, for: 12s}
preconditions: [leader_changes >= 1, stale_leader_time > 0s]
expect:
  stale_writes: 0
