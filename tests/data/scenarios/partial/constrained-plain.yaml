# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: constrained-plain
description: The only server that reaches a quorum has an outdated log. It cannot be elected, so the cluster is unavailable until the partition heals.
duration: 27s
protocol: {name: raft, nodes: 5, election_timeout: [500ms, 1s], heartbeat_interval: 100ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 30/s}
faults:
  - {at: 0s, campaign: n1}
  # 300 ms is less than the shortest timeout minus a heartbeat interval, so n2 falls behind without campaigning.
  - {at: 1700ms, cut: {from: n1, to: n2}, for: 20300ms}
  - {at: 1700ms, cut: {from: n2, to: n1}, for: 20300ms}
  - {at: 2s, partition: [[n1], [n3], [n4], [n5]], for: 20s, description: all but the leader hear n2 that lacks entries}
preconditions: [outages >= 1]
expect:
  # Only n2 has a quorum, and only the others have an up-to-date log. A Raft leader needs both (Raft §5.4.1). The
  # outage lasts for at least 95 % of the 20 s partition.
  longest_outage: ">= 19s"
liveness: {heal_at: 23s, within: 4s}
