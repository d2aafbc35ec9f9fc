schema: 3
warm_up: 0s
duration: 20s
protocol:
  name: validation.conformance.libraries:hashicorp
  version: v1.1.0
  pre_vote: false
  nodes: 4
  nonvoters: 1
network: {latency: {uniform: [1ms, 3ms]}}
clocks: {drift: {n4: -50%}}  # or n4 would campaign, which is another bug
faults:
  - {at: 8s, partition: [[leader, n4], others]}  # n4 has no vote
expect: {stale_leader_time: < 1s}
