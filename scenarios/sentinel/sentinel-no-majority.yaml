# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: sentinel-no-majority
description: >-
  There are two sentinels, and one of them fails together with the master. Even with a quorum of 1 there is no
  failover, because that needs a majority of all sentinels.
duration: 50s
protocol: {name: redis-sentinel, down_after_milliseconds: 5s, sentinels: 2, quorum: 1, replicas: 1}
workload: {name: database-primary, rate: 10/s, arrival: steady, clients: 1}
faults:
  - {at: 10s, power_off: [n1, s1], for: 30s}
preconditions: [leaderships >= 2]
expect:
  downtime: ">= 30s"  # until the master itself is back
  lost_writes: "> 90"  # and it has no snapshot of the first 10 s
