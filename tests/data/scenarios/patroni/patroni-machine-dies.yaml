# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: patroni-machine-dies
description: How long a failover takes when the primary's machine dies.
duration: 90s
protocol: {name: patroni}
network: {latency: {uniform: [200us, 1ms]}}
workload: {name: database-primary, rate: 10/s}
faults:
  - {at: 30s..40s, power_off: leader}
accept: [replication-lag]
preconditions: [leader_changes >= 1]
expect:
  # The lock was renewed up to loop_wait (10 s) before, and expires after ttl (30 s). The standbys then wait 2 s for
  # an answer from the old primary's REST API.
  failover_time: ["> 21s", "< 34s"]
  # Replication is asynchronous, so a write that was confirmed in the last millisecond can be lost.
  lost_writes: "<= 1"
