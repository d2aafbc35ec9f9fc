# The holder cannot renew its lease, but writes until it steps down.
schema: 3
warm_up: 0s
duration: 50s
protocol: {name: lock-server, ttl: 15s}
network: {latency: {uniform: [1ms, 3ms]}}
workload: {name: external-store}
faults:
  - {at: 1s, clock: {of: all, step: 1ms}}
  - {at: 15.3s, degrade: {from: leader, to: servers, latency: 60s}, for: 20s}
