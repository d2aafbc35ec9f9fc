# leadersim run second-crash.yaml --seeds 1..10
# Right: PASSED, because the second crash needs to act in only one seed.
schema: 3
duration: 8s
protocol: {name: raft, nodes: 5, timeout: 300ms}
faults:
  - {at: 2s, crash: leader, for: 4s}
  - {at: 4s, crash: n2, for: 1s}
