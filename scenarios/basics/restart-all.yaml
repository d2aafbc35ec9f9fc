# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: restart-all
description: Power fails for the whole cluster, and returns after a second; what was acknowledged is still there.
duration: 20s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 10s, crash: all, restart_after: 1s}
# The same server may lead again: then the leader does not change, but a second leadership begins.
preconditions: [detail.leaderships >= 2]
expect:
  # For one second nobody is there who could lead; the timeouts start again from zero after that.
  detail.outages.no_majority: [1s, 1.1s]
  detail.election.elected.longest: [1s, 2.5s]
  # 1.5 s at most for each of the two elections (see initial-election), and time for the first commit.
  detail.outages.with_majority: < 3.5s
