schema: 3
warm_up: 0s
duration: 14s
protocol:
  name: validation.conformance.libraries:hashicorp
  version: v1.1.2
  pre_vote: false
  nodes: 4
  nonvoters: 1
  leadership_transfer: true
  write_interval: 100ms
network: {latency: {uniform: [1ms, 3ms]}}
clocks: {drift: {n4: -50%}}  # or n4 would campaign, which is another bug
faults:
  - {at: 6s, degrade: {from: [n1, n2, n3], to: [n1, n2, n3], latency: 60ms}, for: 4s}
  - {at: 8s..9s, stop: leader}  # n4 has no vote, but the longest log
expect: {not_recovered: 0}
