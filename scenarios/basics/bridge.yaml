# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: bridge
description: Two halves see each other only through a follower; the half without the leader keeps campaigning.
duration: 25s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 8s, bridge: a follower, for: 10s}
# The half that does not hear the leader campaigns within 300 ms, and the bridge passes the higher term on.
preconditions: [detail.elections >= 2]
expect:
  # The bridge and either half are a majority: somebody could have led all the time.
  detail.outages.no_majority: 0s
liveness: {heal_at: 19s, within: 5s}
