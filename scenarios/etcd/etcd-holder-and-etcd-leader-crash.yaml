# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: etcd-holder-and-etcd-leader-crash
description: The leading client and the leader of etcd die together; the new etcd leader gives every lease its whole TTL again.
duration: 35s
protocol: {name: etcd-election, preset: etcd-3.5, nodes: 3, servers: 3, ttl: 5s}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
faults:
  - {at: 12s, crash: [leader, service leader]}
preconditions: [leader_changes >= 1]
expect:
  detail.overlaps: 0
  # The election of the members (1 to 3 s), TTL and an election timeout (6 s), half a second for the scan.
  detail.election.elected.longest: ["> 6.8s", "<= 9.6s"]
