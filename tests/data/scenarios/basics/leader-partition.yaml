# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: leader-partition
description: The leader and one client are partitioned from the rest. The other servers and the other client continue.
duration: 20s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s, clients: 2}
faults:
  - {at: 7s..9s, partition: [[leader, c1], [others, c2]], for: 5s}
preconditions: [leader_changes >= 1, stale_leader_time > 0s]
expect:
  stale_leader_time: [3.5s, 5.1s]
  # The old leader commits nothing, so c1's requests in the first 4 s time out after 1 s. That leaves about 100
  # commands with an unknown outcome.
  operations.info: ">= 50"
  # c1 has half of the load and loses 5 s of 20; two elections of less than 1.5 s affect both clients.
  failed_writes: [8%, 40%]
