schema: 3
description: A lock whose server is near one contender, as a user would write it.
duration: 12s
protocol: {name: "stubborn:SPEC", nodes: 2, ttl: 3s}
network:
  regions:
    place: {n1: east, n2: west, s1: east}
    matrix:
      east: {west: 70ms}
faults:
  - {at: 1s, crash: a follower, for: 500ms}
  - {at: 3s..5s, isolate: leader, for: 7s}
