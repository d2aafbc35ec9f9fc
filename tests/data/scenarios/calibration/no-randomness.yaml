# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 2
name: no-randomness
description: All timeouts are equal, so that all servers campaign at the same instant, again and again.
# Ten minutes in the calibration; ten seconds have 66 rounds already.
duration: 10s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 150ms], heartbeat_interval: 75ms}
network: {latency: {uniform: [1ms, 3ms]}}
disk: {fsync: {uniform: [4ms, 9ms]}}
stop_when: {event: leader_elected}
preconditions: [detail.elections >= 1]
expect:
  # Raft §9.3: without randomness, elections took longer than ten seconds.
  detail.elections.not_recovered: 1
  detail.leaderships: 0
  # Every 150 ms, each server in a new term.
  detail.highest_term: ">= 66"
