schema: 3
warm_up: 0s
name: a3-never-a-leader
duration: 30s
protocol: {name: raft, nodes: 3}
network: {latency: 600ms}
workload: {name: database-primary, rate: 5/s}
faults:
  - {at: 10s..15s, crash: leader}
