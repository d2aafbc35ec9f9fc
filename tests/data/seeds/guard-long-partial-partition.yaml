# leadersim run guard-long-partial-partition.yaml
# Right: not PASSED. The first pause aligns the renewals, and the long partition harms nobody.
duration: 60s
protocol: {name: lease, nodes: 3, timeout: 15s}
faults:
  - {at: 2s, partition: [leader, a follower], for: 55s}
  - {at: 10s, pause: leader, for: 6s}
  - {at: 42s, pause: leader, for: 12s}
expect: {leader_changes: 0, missed_faults: ">= 0"}
