# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: etcd-kill
description: The etcd leader is killed; three members on one machine, as they were measured.
duration: 40s
protocol: {name: etcd-cluster, preset: etcd-3.4, nodes: 3}
# Loopback and a local disk, which are negligible in an election that takes a second.
network: {latency: {uniform: [50us, 250us]}}
disk: {fsync: {uniform: [200us, 800us]}}
faults:
  # Some seconds after it was elected, at any phase of its ticks.
  - {when: {event: leader_elected}, delay: 8s, jitter: 2s, crash: leader}
stop_when: {event: leader_serves, nth: 2, lasting: 1ms}
preconditions: [leader_changes >= 1]
expect:
  # At least ten ticks, minus the age of the last heartbeat and the elapsed part of the first tick.
  election_time: ">= 800ms"
