schema: 3
warm_up: 0s
duration: 30s
protocol:
  name: validation.conformance.libraries:etcdraft
  version: v3.2.32
network: {latency: {uniform: [1ms, 3ms]}}
clocks: {offset: {uniform: [-5ms, 5ms]}}  # old releases seed from the clock
faults:
  - {at: 0s, crash: n3, for: 14s}  # n3 misses two elections
  - {at: 4s, crash: leader, for: 1s}
  - {at: 13s, crash: leader}
expect: {not_recovered: 0}
