# The API server is too slow to be of use for a minute, which is much the same as being dead.
schema: 3
warm_up: 0s
duration: 3min
protocol: {name: kubernetes, nodes: 2}
network: {latency: {uniform: [1ms, 3ms]}}
workload: {name: external-store, rate: 2/s}
faults:
  - {at: 60s, degrade: {from: servers, latency: 6s}, for: 60s}
