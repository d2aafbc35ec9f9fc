# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: renew-reply-late-from-reply
description: The holder times its lease from a delayed reply and is then isolated. It keeps acting after the lease has expired on the server.
duration: 20s
protocol:
  {name: lock-server, ttl: 2s, poll_interval: 100ms, request_timeout: 3s, validity_from: reply, unsafe: true}
network: {latency: 1ms}
workload: {name: external-store, rate: 20/s}
faults:
  - {at: 8s, degrade: {from: s1, to: leader, latency: 1.2s}, for: 2s, description: slow replies}
  - {at: 10.1s, isolate: leader, for: 6s}
preconditions: [leader_changes >= 1]
expect:
  violations: 0
  # Timing the lease from the reply breaks an assumption, so the overlap is not counted as a bug in the protocol.
  violations.assumptions_broken: ">= 1"
  # The reply took 1.2 s, so the holder acts for 1.2 s too long. Subtract the time until the next poll.
  split_brain_time: [900ms, 1.2s]
  # TCP may deliver a write after the isolation, however the lease is timed.
  stale_writes: ">= 0"
