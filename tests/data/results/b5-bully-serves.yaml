schema: 3
warm_up: 0s
name: b5-bully-serves
duration: 60s
protocol: {name: bully, nodes: 3}
network: {latency: 2ms}
workload: {name: database-primary, rate: 10/s}
faults:
  - {at: 15s..20s, crash: [n1,n2]}
