# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: replica-fail-over
description: The primary database dies before its asynchronous replica has heard of the lease; two hold it.
duration: 20s
protocol:
  {name: database-row, nodes: 3, ttl: 6s, renew_interval: 2s, poll_interval: 250ms, replicas: 1, synchronous: false,
   replication_delay: 6s, promote_after: 500ms, unsafe: true}
network: {latency: {uniform: [1ms, 2ms]}}
workload: {name: database-primary, rate: 40/s, work: 10ms}
faults:
  - {at: 3s, crash: s1}
preconditions: [detail.leaderships >= 2]
expect:
  detail.violations.assumptions_broken: ">= 1"
  # The replica knows of no lease: terms begin again, and no fence can tell the two holders apart.
  same_term: ">= 1"
