schema: 3
warm_up: 0s
name: c5-deaf-leader
duration: 60s
protocol: {name: raft, nodes: 3}
network: {latency: 2ms}
workload: {name: external-store, rate: 5/s}
faults:
  - {at: 15s, cut: {from: followers, to: leader}, for: 30s}  # it still hears the store, as TCP requires
  - {at: 15s, cut: {from: leader, to: followers}, for: 30s}  # or its heartbeats would prevent an election
