# leadersim run guard-pinned-seed-misses.yaml
# Right: INCONCLUSIVE. The stated seed no longer reaches the leader, so what was pinned is not tested.
seed: 1
duration: 4s
protocol: {name: raft, nodes: 3, timeout: 300ms}
faults: [{at: 1s, crash: random, for: 2s}]
preconditions: [leader_changes >= 1]
expect: {downtime: < 2s}
