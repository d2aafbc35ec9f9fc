# leadersim run found-by-7.2.yaml --trust
# Right: FAILED. `fuzz stubborn:SPEC SCENARIO` of 7.2 saved this counterexample, and the bug in stubborn.py is still there.
schema: 3
name: fuzz-example-lease
seed: 8
duration: 4598ms
protocol: {name: 'stubborn:SPEC', nodes: 2, ttl: 3s}
network:
  regions:
    place: {n1: east, n2: west, s1: east}
    matrix:
      east: {west: 70ms}
faults:
- {at: 2s, isolate: n1, for: 7s}
warm_up: auto
description: 'A regression test for a bug in which exclusive_leadership is violated: n1 (term 1) and n2
  (term 2) both consider themselves leader'
expect: safety
