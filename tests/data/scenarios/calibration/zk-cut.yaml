# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: zk-cut
description: The leader of a ZooKeeper ensemble is isolated; its followers wait for syncLimit ticks.
duration: 150s
protocol: {name: zookeeper-ensemble, nodes: 3}
# Loopback and a local disk.
network: {latency: {uniform: [50us, 250us]}}
disk: {fsync: {uniform: [200us, 800us]}}
faults:
  - {when: {event: leader_elected}, delay: 8s, jitter: 2s, isolate: leader, for: 60s}
stop_when: {event: leader_serves, nth: 2, lasting: 1ms}
preconditions: [leader_changes >= 1]
expect:
  # Five ticks minus the age of the last ping, plus an election.
  election_time: ["> 9s", "< 11s"]
