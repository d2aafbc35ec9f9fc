schema: 3
warm_up: 0s
name: b1-same-as-isolate
duration: 90s
protocol: {name: kubernetes}
network: {latency: 2ms}
workload: {name: external-store, rate: 5/s}
faults:
  - {at: 20s..25s, isolate: leader, direction: out, for: 40s}
