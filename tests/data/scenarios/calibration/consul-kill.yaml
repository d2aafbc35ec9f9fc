# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: consul-kill
description: The leader of Consul 1.7, which has no pre-vote, is killed; three servers on one machine, as they were measured.
duration: 300s
protocol: {name: consul-cluster, nodes: 3, raft_multiplier: 1, raft_prevote_disabled: true}
# Loopback and a local disk.
network: {latency: {uniform: [50us, 250us]}}
disk: {fsync: {uniform: [200us, 800us]}}
faults:
  # Two to three seconds after the servers agreed on a leader.
  - {when: {event: leader_elected}, delay: 2s, jitter: 1s, crash: leader}
stop_when: {event: leader_serves, nth: 2, lasting: 1ms}
preconditions: [leader_changes >= 1]
expect:
  # A heartbeat timeout, minus the age of the last heartbeat.
  election_time: ">= 800ms"
