# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: no-randomness
description: All timeouts are equal, so that all servers campaign at the same instant, again and again.
# The calibration runs for ten minutes, but ten seconds already contain 66 rounds.
duration: 10s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 150ms], heartbeat_interval: 75ms}
network: {latency: {uniform: [1ms, 3ms]}}
disk: {fsync: {uniform: [4ms, 9ms]}}
stop_when: {event: leader_elected}
preconditions: [split_votes >= 1]
expect:
  # Raft §9.3: without randomness, elections took longer than ten seconds.
  not_recovered: 1
  leaderships: 0
  # Each server starts a new term every 150 ms.
  highest_term: ">= 66"
  recovery_timeouts: ">= 1"
