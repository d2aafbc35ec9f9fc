schema: 3
warm_up: 0s
name: a2-varied-never-back
duration: 30s
protocol: {name: kubernetes}
network: {latency: 2ms}
workload: {name: external-store, rate: 5/s}
faults:
  - {at: 10s..15s, crash: contenders}
