# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: stale-lease-read
description: A leader is partitioned together with a client, and answers its reads locally after the others have elected a new leader.
duration: 6s
# etcd's defaults with lease reads (ReadOnlyLeaseBased). Only CheckQuorum ends the lease; no clock is consulted.
protocol:
  name: raft
  nodes: 3
  election_timeout: [1s, 1900ms]
  heartbeat_interval: 100ms
  check_quorum: true
  voter_stickiness: true
  reads: unsafe_lease
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 60/s, reads: 50%, keys: 1}
faults:
  - {at: 0s, campaign: n1}
  # The jitter covers every phase of the leader's quorum check, which runs once a second.
  - {every: 1s, until: 2s, jitter: 1s, partition: [[n1, c1], [n2, n3, c2]], for: 3s}
preconditions: [leader_changes >= 1]
expect:
  # The old leader stays for up to two election timeouts. The others elect after one at the earliest, minus a
  # heartbeat interval of 100 ms.
  stale_leaders: 0..1
  stale_leader_time: <= 1200ms
