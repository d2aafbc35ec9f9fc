# leadersim run phase.yaml --seeds 4
# Right: INCONCLUSIVE (fails-at-another-phase): the partition deposes the leader if it starts 0.31 s later.
duration: 6s
protocol: {name: lease, nodes: 2, timeout: 1500ms}
network: {latency: 100us}
faults:
  - {at: 1s, stop: leader, for: 500ms}
  - {at: 4100ms, partition: [leader, others], for: 1200ms}
expect: {leader_changes: "<= 1"}
