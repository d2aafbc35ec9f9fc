# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: split-vote
description: Servers with equal logs and a fixed latency start together. The first round may end in a split vote.
duration: 60s
# Dissertation §9.2 measures in units of the range of timeouts: it is 1 s here, so that 100 ms is a tenth.
protocol: {name: raft, nodes: 5, election_timeout: [1s, 2s], heartbeat_interval: 500ms}
network: {latency: 200ms}
faults:
  - {at: 0s, power_off: n5}
stop_when: {event: leader_elected}
preconditions: [leaderships >= 1]
expect:
  # The shortest timeout, a request and its answer.
  startup_time: ">= 1400ms"
