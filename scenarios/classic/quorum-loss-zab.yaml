# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: quorum-loss-zab
description: "Only n2 still reaches a majority; the leader lives, and reaches n2. Zab: whoever is elected, those who should follow hear of one vote beside their own."
duration: 60s
protocol: {name: zookeeper-ensemble, nodes: 5, tick_time: 100ms, sync_limit: 5}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  # At the start all histories are empty, so that the highest number wins: n5.
  - {at: 10s, partition: [[n1], [n3], [n4], [n5]], for: 15s, description: all hear n2 and nobody else}
preconditions: [detail.outages.system >= 1]
expect:
  # 95 % of the cut. Who is not answered asks again after twice as long, so that up to as much follows the cut.
  detail.outages.system.longest: [">= 14.2s", "<= 31s"]
