# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: 02-zookeeper
title: How does ZooKeeper pick a leader?
description: >-
  Three nodes try to create the same entry (a znode) in ZooKeeper, and the one that succeeds leads. The others
  set a watch, which notifies them when the znode is deleted. The znode lasts as long as its owner's session,
  which expires after 4 s without a ping.
warm_up: 0s
duration: 16s
names: {s1: zookeeper}
protocol: {name: zk-create-watch, servers: 1, session_timeout: 4s}
network: {latency: 4ms..6ms}
faults:
  - {at: 5.5s, crash: leader, for: 8s}
preconditions: [leader_changes >= 1]
expect:
  stale_leader_time: 0s
  # The session expires no sooner than 4 s after the last ping, which is at most 1.4 s old.
  election_time: ">= 2.6s"
