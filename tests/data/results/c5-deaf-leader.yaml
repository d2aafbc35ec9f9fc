schema: 2
name: c5-deaf-leader
duration: 60s
protocol: {name: omni-paxos, nodes: 3}
network: {latency: 2ms}
workload: {name: external-store, rate: 5/s}
faults:
  - {at: 15s, isolate: leader, direction: in, for: 30s}
