# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: zk-create-watch-crash
description: The election from tutorials, corrected so that a notified client must first create the znode. After a leader crash, only one client leads.
duration: 30s
protocol: {name: zk-create-watch, session_timeout: 4s}
network: {latency: {uniform: [200us, 1ms]}}
workload: {name: external-store, rate: 20/s}
faults:
  - {at: 12s, crash: leader}
preconditions: [leader_changes >= 1]
expect:
  stale_leader_time: 0s
