# leadersim explain k8s-release.yaml
# Right: protocol.release_on_cancel=false
duration: 70s
protocol: {name: kubernetes, nodes: 2, release_on_cancel: true}
workload: {name: external-store, rate: 2/s}
faults:
  - {at: 3s, latency: 100ms, for: 5s, description: backup}
  - {at: 20s, partition: [leader, servers], for: 40s, description: policy}
