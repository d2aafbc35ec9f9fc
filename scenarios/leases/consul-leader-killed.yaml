# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: consul-leader-killed
description: Consul's own leader is killed. The lock's holder gives up, because its three retries end before Consul has elected another one.
duration: 90s
protocol: {name: consul-lock, nodes: 2}
faults:
  - {at: 10s..20s, crash: service leader}
preconditions: [leadership_lost >= 1]
expect:
  split_brain_time: 0s
