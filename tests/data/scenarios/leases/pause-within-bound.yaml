# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: pause-within-bound
description: The holder shortens its lease by a pause bound, and all pauses stay within that bound. There is no split brain.
duration: 30s
protocol: {name: lock-server, ttl: 2s, poll_interval: 20ms, renew_fraction: 0.2, pause_bound: 1s}
network: {latency: {uniform: [1ms, 2ms]}}
workload: {name: external-store, rate: 20/s, work: 45ms, fenced: true}  # TCP delivers a write after the isolation
must_tolerate: {pause: 1s}
faults:
  - {every: 3s, until: 25s, isolate: leader, for: 2s}
  - {every: 3s, first: 3.5s, until: 25s, pause: leader, for: 950ms}
preconditions: [leader_changes >= 1]
expect:
  violations.assumptions_broken: 0
  stale_leader_time: 0s
