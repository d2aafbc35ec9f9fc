# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: zk-naive-create-expiry
description: The tutorials' version when the leader is only slow. Its session ends, and with the two who watched there are three leaders.
duration: 40s
protocol: {name: zk-naive-create, preset: zookeeper-3.8, session_timeout: 4s}
network: {latency: {uniform: [200us, 1ms]}}
workload: {name: external-store, rate: 20/s}
faults:
  - {at: 12s, pause: leader, for: 10s}
preconditions: [leader_changes >= 1]
expect:
  stale_writes: "> 0"
  same_term: ">= 1"
  detail.violations: ">= 1"
