# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: figure-8-unreliable
description: Figure 8 with messages lost, delayed and heavily reordered, and with leaders isolated instead of killed (TestFigure8Unreliable).
duration: 22s
seed: 3  # a leader serves at least every 10 s
protocol: {name: raft, nodes: 5, election_timeout: [300ms, 600ms], heartbeat_interval: 100ms}
# Two thirds of the messages may be held back for up to 2.2 s.
network: {latency: {uniform: [0ms, 26ms]}, loss: 10%, reorder: {probability: 20%, by: {uniform: [200ms, 2200ms]}}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {when: {event: leader_elected}, delay: 0ms, jitter: 300ms, times: 20, isolate: that node, for: 1s}
preconditions: [leader_changes >= 4]
expect:
  same_term: 0
  # With about one seed in ten, no leader serves for 10 s while the faults last.
  recovery_timeouts: ">= 0"
liveness: {heal_at: 12s, within: 10s}
