# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: zk-herd
description: Sixty contenders watch the same list of children, so one departure wakes them all (the herd effect).
warm_up: 0s  # the messages of the start count too
duration: 20s
protocol: {name: zookeeper, nodes: 60, recipe: herd, session_timeout: 10s}
network: {latency: 200us..1ms}
faults:
  - {at: 6s, crash: leader}
preconditions: [leader_changes >= 1]
expect:
  stale_leader_time: 0s
  # Sixty join one by one, and every join and the departure notify all waiters: 60 x 60 / 2 events, and as many
  # reads.
  messages: "> 8000"
