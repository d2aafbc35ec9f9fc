schema: 3
warm_up: 0s
name: c1-paused-is-two
duration: 60s
protocol: {name: raft, nodes: 3}
network: {latency: 2ms}
faults:
  - {at: 15s..20s, pause: leader, for: 30s}
