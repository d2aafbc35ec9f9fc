# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: five-nodes-and-a-store
description: Five nodes elect a leader, which writes to a store. There are no faults; inject your own with leadersim play.
duration: 60s
protocol: {name: raft, nodes: 5}
network: {latency: 1ms..5ms}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: external-store, rate: 10/s, work: 20ms, fenced: false}
preconditions: [accepted_writes >= 500]
expect:
  # Without faults, the first leader stays in place for the whole run.
  leader_changes: 0
