# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: zk-predecessor-gap
description: Predecessors die one after the other while those behind them look; a node that is gone by then is no reason to wait.
duration: 60s
# Far clients: a second passes between getChildren and the arrival of exists. The sessions of the two that die
# end a tick apart, the second within that second.
protocol: {name: zookeeper-election, preset: zookeeper-3.8, nodes: 4, session_timeout: 8s}
network:
  latency: {uniform: [200us, 1ms]}
  links:
    - {from: contenders, to: servers, latency: 550ms}
    - {from: servers, to: contenders, latency: 550ms}
faults:
  - {at: 20s, crash: a follower, restart_after: 30s}
  - {at: 22s, crash: leader, restart_after: 30s}
preconditions: [leader_changes >= 1]
expect:
  detail.overlaps: 0
  # The session, a tick, and two looks of 1.1 s each behind each of at most three nodes.
  detail.election.elected.longest: "< 20s"
