# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: renew-reply-late-from-reply
description: A holder that counts its lease from the late reply, and is then cut off, leads for longer than the server thinks.
duration: 20s
protocol:
  {name: lock-server, ttl: 2s, poll_interval: 100ms, request_timeout: 3s, validity_from: reply, unsafe: true}
network: {latency: 1ms}
workload: {name: external-store, rate: 20/s}
faults:
  - {at: 8s, degrade: {from: s1, to: leader, latency: 1.2s}, for: 2s, description: slow replies}
  - {at: 10.1s, isolate: leader, for: 6s, description: from everybody but the store it writes to}
preconditions: [leader_changes >= 1]
expect:
  detail.violations: 0
  # Counting from the reply breaks a rule; that it does harm breaks no promise.
  detail.violations.assumptions_broken: ">= 1"
  # The reply took 1.2 s, and its holder leads for as much longer; then somebody has to ask for it.
  detail.overlaps.longest: [900ms, 1.2s]
