# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: quorum-loss-zab
description: Only n2 reaches a majority, and the leader still reaches n2. Zab is stuck, because the other servers see only n2's vote and their own.
duration: 60s
protocol: {name: zookeeper-ensemble, nodes: 5, tick_time: 100ms, sync_limit: 5}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  # At the start all histories are empty, so the highest server id wins: n5.
  - {at: 10s, partition: [[n1], [n3], [n4], [n5]], for: 15s, description: all hear n2 and nobody else}
accept: [silent-server]
preconditions: [outages >= 1]
expect:
  # At least 95 % of the partition. Unanswered servers double their retry interval, so recovery can take as long
  # again.
  longest_outage: [">= 14.2s", "<= 31s"]
