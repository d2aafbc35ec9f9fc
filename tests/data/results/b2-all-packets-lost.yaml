schema: 3
warm_up: 0s
name: b2-all-packets-lost
duration: 60s
protocol: {name: raft, nodes: 3}
network: {latency: 2ms}
faults:
  - {at: 20s..25s, degrade: {loss: 100%}, for: 30s}
