# leadersim run own-seed-with-occurs.yaml
# Right: FAILED, as without the line `occurs`: seed 90 breaks the limit.
schema: 3
seed: 90
occurs: 4/year
duration: 4s
protocol: {name: raft, nodes: 3, timeout: 300ms}
network: {latency: 5ms..20ms}
faults:
  - {at: 1s, crash: leader, for: 2s}
expect: {election_time: < 900ms}
