schema: 2
name: y2-packet-loss
duration: 1h
protocol: {name: raft, nodes: 3}
network: {latency: 2ms}
faults:
  - {rate: 4/year, degrade: {loss: 100%}, for: 1min, description: network down}
