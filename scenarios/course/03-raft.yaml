# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: 03-raft
title: How does Raft elect a leader?
description: >-
  Raft needs no outside service, because the nodes vote. A follower that hears no heartbeat from the leader for a
  random timeout, here 1 to 2 s, starts a new round, called a term, and asks for votes. Each node has one vote in a
  term, and a majority wins.
warm_up: 0s
duration: 16s
protocol: {name: raft, nodes: 5, election_timeout: 1s..2s, heartbeat_interval: 100ms}
network: {latency: 1ms..5ms}
faults:
  - {at: 5.5s, crash: leader, for: 8s}
preconditions: [leader_changes >= 1]
expect:
  # Any two majorities share a node, which votes only once.
  same_term: 0
  # The shortest timeout, counted from a heartbeat that is at most 100 ms old.
  election_time: ">= 0.9s"
