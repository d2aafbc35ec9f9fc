schema: 3
warm_up: 0s
name: d1-varied-no-difference
duration: 60s
protocol: {name: kubernetes}
network: {latency: 2ms}
workload: {name: external-store, rate: 5/s}
faults:
  - {at: 10s..15s, pause: leader, for: 25s}
