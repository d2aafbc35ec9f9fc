# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: renew-reply-late-from-send
description: Renewal replies are delayed, but the holder times its lease from the request. There is no split brain.
duration: 20s
seed: 1  # with one seed in a hundred there is no leader to isolate at 10.1 s
protocol: {name: lock-server, ttl: 2s, poll_interval: 100ms, request_timeout: 3s}
network: {latency: 1ms}
workload: {name: external-store, rate: 20/s, fenced: true}  # TCP delivers a write after the isolation
faults:
  - {at: 8s, degrade: {from: s1, to: leader, latency: 1.2s}, for: 2s, description: slow replies}
  - {at: 10.1s, isolate: leader, for: 6s}
preconditions: [leader_changes >= 1]
expect:
  violations.assumptions_broken: 0
  stale_leader_time: 0s
