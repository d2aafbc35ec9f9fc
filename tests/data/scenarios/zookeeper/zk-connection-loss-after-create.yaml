# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: zk-connection-loss-after-create
description: A server crashes after creating a candidate's znode but before replying. The candidate must find that znode again.
duration: 60s
protocol: {name: zookeeper, nodes: 5, session_timeout: 4s}
network: {latency: {uniform: [200us, 1ms]}}
faults:
  # The ensemble's leader is the first to apply a transaction.
  - {when: {event: znode_created, nth: 2}, crash: that node, for: 5s}
  - {at: 30s, crash: leader, for: 15s}
preconditions: [leader_changes >= 1]
expect:
  stale_leader_time: 0s
  # A second znode of the same candidate would block the queue for as long as that candidate lives.
  election_time: "< 10s"
