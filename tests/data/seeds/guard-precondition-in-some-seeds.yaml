# leadersim run guard-precondition-in-some-seeds.yaml
# Right: PASSED. In the file's seed the pause outlasts the lease, and no other seed is unsafe.
duration: 30s
protocol: {name: lease, nodes: 2, timeout: 15s}
workload: {name: external-store, rate: 1/s, fenced: true}
faults: [{at: 5s, pause: leader, for: 13s}]
preconditions: [leader_changes >= 1]
