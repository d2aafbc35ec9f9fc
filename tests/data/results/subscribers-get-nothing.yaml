schema: 3
warm_up: 0s
duration: 40s
protocol: {name: lock-server, ttl: 10s}
network: {latency: {uniform: [1ms, 3ms]}}
expect: {availability: ">= 99.9%"}
workload: config-updates
faults:
  - {at: 10s, degrade: {to: clients, latency: 15s}, for: 20s}
