# leadersim run guard-b2-long-crash.yaml
# Right: PASSED.
duration: 20s
protocol: {name: raft, nodes: 3, timeout: 1s}
faults: [{at: 5s, power_off: leader, for: 1h}]
expect: {failover_time: < 5s}
