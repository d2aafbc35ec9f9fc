# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: zk-pause
description: Successive leaders of a ZooKeeper ensemble are paused (SIGSTOP). Servers that have led before take over faster.
duration: 200s
protocol: {name: zookeeper-ensemble, nodes: 3}
# Loopback and a local disk.
network: {latency: {uniform: [50us, 250us]}}
disk: {fsync: {uniform: [200us, 800us]}}
faults:
  - {when: {event: leader_elected}, times: 3, delay: 12s, jitter: 2s, pause: leader, for: 15s}
stop_when: {event: leader_serves, nth: 4, lasting: 1ms}
preconditions: [leader_changes >= 3]
expect:
  # Five ticks minus the age of the last ping, plus an election.
  election_time: ["> 9s", "< 11s"]
