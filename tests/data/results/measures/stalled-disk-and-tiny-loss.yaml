# The leader's disk stalls. The slight packet loss has nothing to do with the election.
schema: 3
warm_up: 0s
duration: 40s
protocol: etcd-cluster
network: {latency: {uniform: [1ms, 3ms]}, loss: 0.01%}
workload: {name: database-primary, rate: 10/s}
faults:
  - {at: 15s..16s, disk: {of: leader, stall: true}, for: 20s}
