# A crash, and later a slow network. The first fault must not hide the failover that the second causes.
schema: 3
warm_up: 0s
duration: 60s
protocol: etcd-cluster
network: {latency: {uniform: [1ms, 3ms]}}
faults:
  - {at: 10s, crash: leader, for: 3s}
  - {at: 25s, degrade: {latency: 3s}, for: 20s}
expect: {failover_time: < 3s}
