# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: redlock-slow-acquire
description: Acquiring a Redlock takes most of its TTL, and the client does not subtract that time. A second client acquires the lock.
duration: 8s
protocol:
  {name: redlock, nodes: 2, ttl: 2s, node_timeout: 600ms, count_elapsed: false, renew_fraction: 0.9, unsafe: true}
network: {latency: 1ms}
workload: {name: external-store, rate: 20/s}
faults:
  - {at: 0s, degrade: {from: servers, to: n1, latency: 250ms}, for: 4s, description: slow replies}
  - {at: 0s, crash: n2, restart_after: 2.2s}
preconditions: [leader_changes >= 1]
expect:
  detail.violations: 0
  stale_writes: "> 0"
  detail.violations.assumptions_broken: ">= 1"
  # n1 connects to the five nodes and asks them in sequence, and counts 2 s from the last reply, which arrives 2.5 s
  # after the start. The lock has expired on three nodes after 3.25 s, and n2, which retries every 200 ms, acquires it.
  split_brain_time: [1s, 1.3s]
