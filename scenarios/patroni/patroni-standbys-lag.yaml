# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: patroni-standbys-lag
description: The primary dies while its standby lags by more than maximum_lag_on_failover, so nobody is promoted.
duration: 65s
protocol: {name: patroni, nodes: 2, commit_size: 1MiB, replication_lag: 15s}
network: {latency: 200us..1ms}
workload: {name: database-primary, rate: 1/s}
faults:
  - {at: 15s..25s, power_off: leader, for: 40s}
preconditions: [downtime > 0s]
expect:
  # The standby lacks 15 s of WAL at 1 MiB/s. The primary published its position at most loop_wait (10 s) ago, so it
  # knows of a lag of at least 5 MiB. The outage lasts until the old primary is back.
  downtime: "> 40s"
  lost_writes: 0
