# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: minority-partition
description: Two followers are cut off for five seconds; they campaign in vain, and disturb the leader when they return.
duration: 20s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 8s, partition: [[minority without the leader], [others]], for: 5s}
preconditions: [detail.highest_term >= 16]
expect:
  # Two of five elect nobody.
  detail.overlaps: 0
  # They campaign again after 300 ms at most: at least 15 times in the 4.7 s that are left when the first
  # timer has run out. Plain Raft has no pre-vote that would spare the others these terms.
  detail.highest_term: ">= 16"
  # The higher term deposes the leader after the heal; without pre-vote that is one election for nothing.
  detail.elections: ">= 2"
  # A leader with a majority is there at all times but for these two elections.
  detail.outages.no_majority: 0s
  failed_writes: "<= 20%"
