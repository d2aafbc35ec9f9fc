# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: etcd-holder-and-etcd-leader-crash
description: The leading client and etcd's leader crash together. The new etcd leader resets every lease to its full TTL.
duration: 35s
protocol: {name: etcd, preset: etcd-3.5, nodes: 3, servers: 3, ttl: 5s}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
faults:
  - {at: 12s, crash: [leader, service leader]}
preconditions: [leader_changes >= 1]
expect:
  stale_leader_time: 0s
  # etcd's own election (1 to 3 s), plus the TTL and an election timeout (6 s), plus 0.5 s for the expiry scan.
  election_time: ["> 6.8s", "<= 9.6s"]
