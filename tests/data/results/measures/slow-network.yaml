# The leader stays, and no link is cut, but no request succeeds for 20 s.
schema: 3
warm_up: 0s
duration: 60s
protocol: etcd-cluster
network: {latency: {uniform: [1ms, 3ms]}}
workload: {name: database-primary, rate: 10/s}
faults:
  - {at: 20s, degrade: {latency: 400ms}, for: 20s}
