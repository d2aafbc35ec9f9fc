# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: sentinel-restart-empty
description: >-
  A master without persistence restarts before the sentinels notice. It comes back without data, and its
  replicas then discard theirs too.
warm_up: 0s  # the writes of a warm-up would be lost too
duration: 20s
protocol: {name: redis-sentinel, down_after_milliseconds: 5s, persistence: none}
workload: {name: database-primary, rate: 10/s, arrival: steady, clients: 1}
faults:
  - {at: 10s, crash: leader, for: 1s}
preconditions: [leaderships >= 2]
expect:
  lost_writes: ">= 98"  # all that was written in 10 s. With the default, rdb, all since the last snapshot.
