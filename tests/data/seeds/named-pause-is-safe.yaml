# leadersim run named-pause-is-safe.yaml
# Right: not PASSED. n1 does not lead in this seed. In six of the seven seeds below 20 in which it does, a write is stale.
schema: 3
duration: 40s
protocol: {name: lease, nodes: 3, timeout: 4s}
workload: {name: external-store, rate: 1/s, work: 900ms}
faults:
  - {at: 10s, pause: n1, for: 12s}
