schema: 3
warm_up: 0s
name: d2-jobs-missed
duration: 90s
protocol: {name: kubernetes}
network: {latency: 2ms}
workload: {name: job-scheduler, catch_up: 2s}
faults:
  - {at: 10s..15s, crash: leader}
