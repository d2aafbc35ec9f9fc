schema: 3
warm_up: 0s
name: k8s
duration: 120s
protocol: {name: kubernetes, nodes: 2, lease_duration: 15s, renew_deadline: 10s, retry_period: 2s}
clocks: {drift: {uniform: [-500ppm, 500ppm]}}
faults:
  - {at: 60s..65s, pause: leader, for: 20s}
