schema: 3
warm_up: 0s
duration: 30s
protocol:
  name: validation.conformance.libraries:hashicorp
  version: v1.7.0
  nodes: 5
network: {latency: {uniform: [1ms, 3ms]}}
faults:
  - {at: 5s, crash: n1, for: 5s}
  - {at: 5s, partition: [[n2], [n3], [n4], [n5]]}  # only n1 reaches a majority
expect: {longest_outage: < 15s}
