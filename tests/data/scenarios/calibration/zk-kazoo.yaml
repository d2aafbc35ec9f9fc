# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: zk-kazoo
description: The leading client of a kazoo election is killed. The ensemble expires its session at a tick boundary.
duration: 120s
protocol: {name: zookeeper, recipe: kazoo, nodes: 3, servers: 3, session_timeout: 4s}
# Loopback and a local disk.
network: {latency: {uniform: [50us, 250us]}}
disk: {fsync: {uniform: [200us, 800us]}}
faults:
  # At any age of the last ping.
  - {when: {event: leader_elected}, delay: 8s, jitter: 4s, crash: leader}
stop_when: {event: leader_serves, nth: 2, lasting: 1ms}
preconditions: [leader_changes >= 1]
expect:
  stale_leader_time: 0s
  # The session expires 4 s after the last contact, which is at most one ping (1.4 s) old, rounded up to a 2 s tick.
  election_time: ["> 2.6s", "< 6.5s"]
