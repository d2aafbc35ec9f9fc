# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: server-crash-forgetful
description: The lock server comes back with an empty table and grants at once, while the old holder goes on.
duration: 20s
protocol: {name: lock-server, ttl: 3s, poll_interval: 100ms, durable: nothing, restart_wait: false, unsafe: true}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: external-store, rate: 20/s, fenced: true}
faults:
  - {every: 3s, first: 4s, until: 18s, crash: s1, restart_after: 50ms}
preconditions: [detail.leaderships >= 2]
expect:
  # Gray and Cheriton's rule is broken: a server that forgot must wait out the longest lease.
  detail.violations.assumptions_broken: ">= 1"
  # Its tokens begin again, so that both lead "in term 1": no fence can tell them apart.
  same_term: ">= 1"
