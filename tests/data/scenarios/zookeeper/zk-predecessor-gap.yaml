# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: zk-predecessor-gap
description: Predecessors crash while their successors are setting watches. A client must not wait for a znode that is already gone.
duration: 60s
# The clients are distant, so a second passes between getChildren and the arrival of exists. The sessions of the two
# crashed clients expire one tick apart, the later one within that second.
protocol: {name: zookeeper, nodes: 4, session_timeout: 8s}
network:
  latency: {uniform: [200us, 1ms]}
  links:
    - {from: contenders, to: servers, latency: 550ms}
    - {from: servers, to: contenders, latency: 550ms}
faults:
  - {at: 20s, crash: a follower, for: 30s}
  - {at: 22s, crash: leader, for: 30s}
preconditions: [leader_changes >= 1]
expect:
  stale_leader_time: 0s
  # The session timeout, a tick, and two reads of 1.1 s for each of at most three znodes.
  election_time: "< 20s"
