schema: 3
warm_up: 0s
name: a1-never-back
duration: 60s
protocol: {name: raft, nodes: 3}
network: {latency: 2ms}
workload: {name: external-store, rate: 5/s}
faults:
  - {at: 20s..25s, crash: contenders}
