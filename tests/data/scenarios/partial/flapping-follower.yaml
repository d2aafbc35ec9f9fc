# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: flapping-follower
description: The link between the leader and a follower flaps. Leaders are deposed until one is elected that does not use the link.
duration: 18s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 3s, flap: {between: [n1, n2], up: 150ms, down: 400ms}, for: 10s}
preconditions: [leader_changes >= 1]
expect:
  # The link goes down 18 times, each longer than any election timeout. The first time deposes n1.
  leader_changes: ">= 1"
  highest_term: ">= 2"
liveness: {heal_at: 14s, within: 4s}
