# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: flapping-link
description: The link between the leader and one follower flaps. The follower campaigns each time the link is down.
duration: 25s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 8s, flap: {between: [leader, a follower], up: 200ms, down: 400ms}, for: 10s}
# The link is down for 400 ms and the election timeout is at most 300 ms, so the follower campaigns. The leader
# learns the higher term from the other servers.
preconditions: [leader_changes >= 1]
expect:
  # Only two servers are affected, and a majority is connected throughout.
  gaps.no_majority: 0s
  # Only one of ten links flaps, so the cluster can elect a leader that does not depend on it.
  failed_writes: "<= 40%"
liveness: {heal_at: 19s, within: 5s}
