# leadersim run guard-limit-beside-required-problem.yaml
# Right: not PASSED. The file requires missed jobs, but also limits a failover that another phase makes 15 s long.
duration: 60s
protocol: {name: lease, timeout: 15s}
workload: {name: job-scheduler, fenced: true, interval: 2s, catch_up: 1s}
faults: [{at: 10s, stop: leader}, {at: 40s, crash: leader}]
expect: {anomalies.jobs_missed: ">= 1", failover_time: < 13s}
