# Right: inconclusive (did not recover), and the verdict names the downtime.
schema: 3
warm_up: 0s
duration: 10s
protocol: etcd-cluster
network: {latency: {uniform: [1ms, 3ms]}}
workload: {name: database-primary, rate: 10/s}
faults:
  - {at: 5s, degrade: {from: clients, latency: 2s}, for: 1h}
