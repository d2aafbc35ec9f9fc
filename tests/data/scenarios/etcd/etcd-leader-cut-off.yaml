# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: etcd-leader-cut-off
description: etcd's leader and the leading client are partitioned from the rest. The other clients continue with the other members.
duration: 45s
protocol: {name: etcd, preset: etcd-3.5, nodes: 3, servers: 3, ttl: 5s, keep_alive_time: 10s, keep_alive_timeout: 6s}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
workload: {name: external-store, rate: 10/s, fenced: false}
faults:
  - {at: 12s, partition: [[leader, service leader], [others]], for: 25s}
# The next client in the queue may be watching on the partitioned member. It does not use WithRequireLeader, so it
# switches members only after 10 s of silence and a ping that is unanswered for 6 s. That bound is for this timing:
# at another, that client can give up its campaign, and the third then waits for its key to expire.
preconditions: [leader_changes >= 1, election_time <= 16.5s]
expect:
  # The client gives up between TTL and TTL + 1 s after its last reply. A new etcd leader takes at least an election
  # timeout, and extends the lease by the TTL plus another election timeout. Leaders therefore overlap only with a
  # few seeds, where the next client also loses its connection, and for less than 1 s.
  stale_leader_time: "< 1s"
  split_brain_time: "< 1s"
  stale_writes: "<= 10"
  violations.stale_write: ">= 0"
  election_time: "> 6.8s"
