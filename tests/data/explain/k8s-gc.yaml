# leadersim explain k8s-gc.yaml
# Right: workload.fenced=true
duration: 70s
protocol: {name: kubernetes, nodes: 2}
workload: {name: external-store, rate: 1/s}
faults:
  - {at: 5s, crash: a follower, for: 3s, description: OOM}
  - {at: 20s, pause: leader, for: 30s, description: GC}
