# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: zk-kill
description: The leader of a ZooKeeper ensemble is killed; three servers on one machine, as they were measured.
duration: 150s
protocol: {name: zookeeper-ensemble, nodes: 3}
# Loopback and a local disk.
network: {latency: {uniform: [50us, 250us]}}
disk: {fsync: {uniform: [200us, 800us]}}
faults:
  # At any phase of its ticks.
  - {when: {event: leader_elected}, delay: 8s, jitter: 2s, crash: leader}
stop_when: {event: leader_serves, nth: 2, lasting: 1ms}
preconditions: [leader_changes >= 1]
expect:
  # finalizeWait at least; with one retry of the connection and a cold leader about 370 ms.
  election_time: ["> 200ms", "< 1s"]
