# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: etcd-client-crash
description: The leader of an etcd election is killed. The next client in the queue takes over when the lease expires.
duration: 25s
protocol: {name: etcd, preset: etcd-3.5, nodes: 3, servers: 3, ttl: 5s}
network: {latency: 200us..1ms}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
faults:
  - {at: 12s, crash: leader, for: 8s}
preconditions: [leader_changes >= 1]
expect:
  stale_leader_time: 0s
  # The TTL minus the age of the last keep-alive (at most 2 s), plus 0.5 s for the expiry scan, plus a commit.
  election_time: ["> 2.9s", "<= 5.6s"]
