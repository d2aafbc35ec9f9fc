# Right: inconclusive, because the model ignores this fault.
schema: 3
warm_up: 0s
duration: 60s
protocol: patroni
network: {latency: {uniform: [1ms, 3ms]}}
expect: {availability: ">= 99.9%"}
workload: {name: database-primary, rate: 5/s}
faults:
  - {at: 30s, disk: {of: leader, stall: true}, for: 20s}
