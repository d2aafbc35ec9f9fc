schema: 3
warm_up: 0s
duration: 18s
protocol:
  name: validation.conformance.libraries:etcdraft
  version: v3.3.13
  write_interval: 233ms
network: {latency: {uniform: [1ms, 3ms]}}
clocks: {offset: {uniform: [-5ms, 5ms]}}  # old releases seed from the clock
faults:
  - {at: 5s, partition: [[leader], [a follower]]}  # its log falls behind
  - {at: 5.5s, crash: leader}
expect: {longest_outage: < 10s}
