# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: 02-zookeeper
title: How does ZooKeeper pick a leader?
description: >-
  Each of the nodes n1 to n3 tries to create the same entry, a znode, in ZooKeeper. The one that succeeds leads, and
  the others watch the znode. It is ephemeral: ZooKeeper deletes it when its owner has been silent for the session
  timeout of 4 s.
duration: 16s
names: {s1: zookeeper}
protocol: {name: zk-create-watch, servers: 1, session_timeout: 4s}
network: {latency: {uniform: [4ms, 6ms]}}
faults:
  - {at: 5.5s, crash: leader, restart_after: 8s}
preconditions: [leader_changes >= 1]
expect:
  stale_leader_time: 0s
  # The session expires 4 s after the last ping, which is at most 1.4 s old, rounded up to a tick of 2 s.
  election_time: [2.6s, 6.1s]
