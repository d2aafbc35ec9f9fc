schema: 3
warm_up: 0s
duration: 12s
protocol:
  name: validation.conformance.libraries:hashicorp
  version: v1.3.2
  pre_vote: false
  nodes: 4
  nonvoters: 1
network: {latency: {uniform: [1ms, 3ms]}}
faults:
  - {at: 0s, isolate: n4, for: 6s}  # n4 has no vote, and misses the first commit
expect: {leadership_lost: 0}
