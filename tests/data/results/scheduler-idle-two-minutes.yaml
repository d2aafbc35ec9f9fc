schema: 3
warm_up: 0s
duration: 5min
protocol: {name: kubernetes, nodes: 2}
network: {latency: {uniform: [1ms, 3ms]}}
workload: {name: job-scheduler, interval: 10s}
faults:
  - {at: 30s, clock: {of: leader, step: 2min}}
  - {at: 60s..62s, crash: leader}
