# The failover is so short that no request fails. It is downtime all the same.
schema: 3
warm_up: 0s
duration: 20s
protocol: raft
network: {latency: {uniform: [1ms, 3ms]}, loss: 0.01%}
workload: {name: database-primary, rate: 1/s}
faults:
  - {at: 10s, crash: leader}
