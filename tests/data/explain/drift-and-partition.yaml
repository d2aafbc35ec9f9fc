# The holder's clock is slow and the servers' are fast, so its session expires before it gives up.
schema: 3
warm_up: 0s
duration: 50s
protocol: zookeeper
network: {latency: {uniform: [1ms, 3ms]}}
clocks: {drift: {contenders: -30%, servers: 30%}}
workload: {name: external-store, rate: 2/s}
faults:
  - {at: 20s..24s, partition: [[leader], [servers]], for: 20s}
