# Right: nobody is served for 25 of 30 s; FAILED or inconclusive.
schema: 3
warm_up: 0s
duration: 30s
protocol: {name: raft, nodes: 3}
network: {latency: {uniform: [1ms, 3ms]}}
expect: {availability: ">= 99.9%"}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, partition: [[n1], [n2], [n3]], for: 25s}
