schema: 3
warm_up: 0s
duration: 28s
protocol:
  name: validation.conformance.libraries:hashicorp
  version: v1.3.9
  pre_vote: false
network: {latency: {uniform: [1ms, 3ms]}}
faults:
  - {at: 5s, crash: a follower, for: {uniform: [12s, 16s]}}
expect: {leadership_lost: 0}
