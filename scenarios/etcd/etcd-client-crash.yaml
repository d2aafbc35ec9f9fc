# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: etcd-client-crash
description: The leading client is killed; the next in the queue leads when its lease is over, whatever etcd itself does.
duration: 25s
protocol: {name: etcd-election, preset: etcd-3.5, nodes: 3, servers: 3, ttl: 5s}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
faults:
  - {at: 12s, crash: leader, restart_after: 8s}
preconditions: [leader_changes >= 1]
expect:
  detail.overlaps: 0
  # TTL less the age of the last keep-alive (2 s at most), half a second for the scan, a commit.
  detail.election.elected.longest: ["> 2.9s", "<= 5.6s"]
