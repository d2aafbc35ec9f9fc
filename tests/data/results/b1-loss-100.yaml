schema: 3
warm_up: 0s
name: b1-loss-100
duration: 90s
protocol: {name: kubernetes}
network: {latency: 2ms}
workload: {name: external-store, rate: 5/s}
faults:
  - {at: 20s..25s, degrade: {from: leader, loss: 100%}, for: 40s}
