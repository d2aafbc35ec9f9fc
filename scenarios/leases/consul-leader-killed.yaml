# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: consul-leader-killed
description: >-
  The leader of the Consul servers is killed. The lock holder gives up its lock, because it runs out of
  retries (it has three) before Consul has elected a new leader.
duration: 90s
protocol: {name: consul-lock, nodes: 2}
faults:
  - {at: 10s..20s, crash: service leader}
preconditions: [leadership_lost >= 1]
expect:
  split_brain_time: 0s
