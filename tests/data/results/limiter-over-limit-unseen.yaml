schema: 3
warm_up: 0s
duration: 50s
protocol: {name: etcd, ttl: 10s}
network: {latency: {uniform: [1ms, 3ms]}}
workload: rate-limiter
faults:
  - {at: 10s, clock: {of: leader, rate: -10%}}
  - {at: 20s..24s, partition: [[leader], [servers]], for: 20s}
