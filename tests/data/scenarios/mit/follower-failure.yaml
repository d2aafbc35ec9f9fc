# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: follower-failure
description: A follower is isolated, then the other one; without a majority nothing is committed (TestFollowerFailure).
duration: 12s
protocol: {name: raft, nodes: 3, election_timeout: [300ms, 600ms], heartbeat_interval: 100ms}
network: {latency: {uniform: [100us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 2s, isolate: a follower, for: 2s}
  - {at: 5s, isolate: followers, for: 2s}
preconditions: [outages >= 1]
expect:
  # One follower is enough for a majority; without any there is none.
  gaps.no_majority: ">= 1900ms"
liveness: {heal_at: 8s, within: 4s}
