schema: 3
warm_up: 0s
name: b3-store-stalls
duration: 90s
protocol: {name: kubernetes}
network: {latency: 2ms}
workload: {name: database-primary, rate: 10/s}
faults:
  - {at: 20s..25s, disk: {of: r1, stall: true}, for: 40s}
