# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: bully-slow-answer
description: Messages take longer than the Bully algorithm assumes. The second in rank presumes the first dead, and both lead.
duration: 30s
protocol: {name: bully, nodes: 5}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
faults:
  - {at: 10s, degrade: {from: [n5], to: [n4], latency: 700ms}, for: 2s}
preconditions: [split_brain_incidents >= 1]
expect:
  # n4 is elected. n5 never steps down, so it needs no election to lead alone again.
  leader_changes: ">= 1"
  split_brain_incidents: ">= 1"
