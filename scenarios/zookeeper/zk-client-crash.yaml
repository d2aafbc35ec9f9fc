# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: zk-client-crash
description: The leader of a ZooKeeper election is killed. The ensemble expires its session, and the next client in the queue takes over.
duration: 30s
protocol: {name: zookeeper, session_timeout: 4s}
network: {latency: 200us..1ms}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
workload: {name: external-store, rate: 20/s}
faults:
  - {at: 12s, crash: leader, for: 10s}
preconditions: [leader_changes >= 1]
expect:
  stale_leader_time: 0s
  # The session expires 4 s after the last contact, which is at most one ping (1.4 s) old, rounded up to a 2 s tick.
  election_time: ["> 2.6s", "< 6.5s"]
