# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: zk-naive-create-crash
description: >-
  In this election, which some tutorials describe, a client leads as soon as it sees that the znode was
  deleted. The leader crashes, and both of the other clients take over.
duration: 30s
protocol: {name: zk-naive-create, session_timeout: 4s}
network: {latency: 200us..1ms}
workload: {name: external-store, rate: 20/s}
faults:
  - {at: 12s, crash: leader}
preconditions: [leader_changes >= 1]
expect:
  same_term: ">= 1"
  violations: ">= 1"
  split_brain_incidents: ">= 1"
