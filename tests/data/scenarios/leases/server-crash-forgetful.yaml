# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: server-crash-forgetful
description: The lock server restarts with an empty lock table and grants the lock at once, while the old holder is still acting.
duration: 20s
protocol: {name: lock-server, ttl: 3s, poll_interval: 100ms, durable: nothing, restart_wait: false, unsafe: true}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: external-store, rate: 20/s, fenced: true}
faults:
  - {every: 3s, first: 4s, until: 18s, crash: s1, for: 50ms}
preconditions: [leaderships >= 2]
expect:
  # This breaks Gray and Cheriton's rule that a server that lost its state must wait out the longest lease.
  violations.assumptions_broken: ">= 1"
  # Its tokens restart, so both holders lead in term 1 and fencing cannot distinguish them.
  same_term: ">= 1"
  violations.election_safety: ">= 1"
