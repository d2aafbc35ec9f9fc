# leadersim run guard-busy-deploy-then-crash.yaml
# Right: not PASSED. Another phase takes 15 s. The workload only makes each run cost more events.
duration: 2min
protocol: {name: lease, timeout: 15s}
workload: {name: external-store, fenced: true, rate: 100/s}
faults: [{at: 10s, stop: leader}, {at: 40s, crash: leader}]
expect: {failover_time: < 14.5s}
