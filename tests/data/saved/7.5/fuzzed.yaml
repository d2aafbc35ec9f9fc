schema: 3
name: fuzz-example-lease
seed: 3
description: 'A regression test for a bug in which exclusive_leadership is violated: n2 (term 1) and n1
  (term 2) both consider themselves leader'
duration: 5796ms
protocol: {name: 'stubborn:SPEC', nodes: 2, ttl: 3s}
network: {}
faults:
- {at: 3s, isolate: leader, for: 7s}
warm_up: auto
expect: safety
