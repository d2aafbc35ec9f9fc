# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: etcd-leader-cut-off
description: The leader of etcd is cut off with the client that leads; the other clients go on with the other members.
duration: 45s
protocol: {name: etcd-election, preset: etcd-3.5, nodes: 3, servers: 3, ttl: 5s}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
workload: {name: external-store, rate: 10/s, fenced: false}
faults:
  - {at: 12s, partition: [[leader, service leader], [others]], for: 25s}
preconditions: [leader_changes >= 1]
expect:
  # The client hears no answer and gives up TTL and up to a second after the last one. The new etcd leader cannot
  # be there earlier than an election timeout after the cut, and lets the lease live for TTL and another one.
  # So two lead in few seeds only, when the next one loses its connection too, and for less than that second.
  detail.overlaps.longest: "< 1s"
  stale_writes: "<= 10"
  detail.violations.stale_write: ">= 0"
  # The next in the queue may be waiting at the member that is cut off. It asks for no leader there (WithRequireLeader),
  # so that it moves only when its connection has been silent for 10 s and a ping unanswered for 6 s.
  detail.election.elected.longest: ["> 6.8s", "<= 16.5s"]
