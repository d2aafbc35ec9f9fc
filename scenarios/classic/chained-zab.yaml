# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: chained-zab
description: "Of three, the leader n3 and n1 lose each other; n2 hears both. Zab: n1 looks for a leader and deposes nobody, since looking is no more than asking for votes."
duration: 30s
protocol: {name: zookeeper-ensemble, nodes: 3, tick_time: 100ms, sync_limit: 5}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  # At the start all histories are empty, so that the highest number wins: n3.
  - {at: 10s, partition: [[n1], [n3]], for: 15s, description: n2 hears both}
preconditions: [detail.elections >= 1]
expect:
  # n2 follows on, and with it n3 has a quorum; the reason is in the calibration (partial-connectivity).
  leader_changes: 0
  detail.outages.system.longest: < 4s  # 8 times the 500 ms after which a silent leader is given up
