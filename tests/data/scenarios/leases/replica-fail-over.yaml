# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 2
name: replica-fail-over
description: The primary database crashes before the lease reaches its asynchronous replica. Two contenders hold the lease.
duration: 20s
protocol:
  {name: lease, nodes: 3, ttl: 6s, renew_interval: 2s, poll_interval: 250ms, replicas: 1, synchronous: false,
   replication_delay: 6s, promote_after: 500ms}
network: {latency: {uniform: [1ms, 2ms]}}
workload: {name: database-primary, rate: 40/s, work: 10ms}
faults:
  - {at: 3s, crash: s1}
preconditions: [leaderships >= 2]
expect:
  stale_leader_time: "> 0s"
  # The replica has no record of the lease, so terms restart and fencing cannot distinguish the two holders.
  same_term: ">= 1"
  split_brain_incidents: ">= 1"
