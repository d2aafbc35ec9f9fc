# leadersim run guard-named-single.yaml --seed 0
# Right: PASSED. The user has chosen the seed.
duration: 12s
protocol: {name: lease, nodes: 3, timeout: 2s}
faults: [{at: 2s, crash: n3, for: 3s}]
expect: {longest_outage: < 5s}
