# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: availsim
description: Five servers with equally long logs start together across a wide area. The run ends when a leader is stable.
duration: 60s
# Dissertation §9.4, a simulated wide area network: timeouts of 300 to 600 ms, heartbeats at half the shortest.
protocol: {name: raft, nodes: 5, election_timeout: [300ms, 600ms], heartbeat_interval: 150ms}
network: {latency: {uniform: [30ms, 40ms]}}
initial: {log_lengths: [1, 1, 1, 1, 1]}
# A leader counts once it has survived 16 heartbeats, which excludes one deposed by a vote request still in flight.
stop_when: {event: leader_elected, lasting: 2400ms}
preconditions: [leaderships >= 1]
expect:
  # A timeout, a request and its answer.
  startup_time: ">= 360ms"
