# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: patroni-standbys-lag
description: The primary dies while both standbys lag by more than maximum_lag_on_failover, so neither is promoted.
duration: 110s
protocol: {name: patroni, commit_size: 100KiB, replication_lag: 15s}
network: {latency: 200us..1ms}
workload: {name: database-primary, rate: 10/s}
faults:
  - {at: 40s..50s, power_off: leader, for: 50s}
preconditions: [downtime > 0s]
expect:
  # The standbys lack 15 s of WAL at 1 MiB/s. The primary published its position at most loop_wait (10 s) ago, so they
  # know of a lag of at least 5 MiB. The outage lasts until the old primary is back.
  downtime: "> 50s"
  lost_writes: 0
