# Right: 0.75 s in both, from the server's crash until the client leads again; PASSED.
schema: 2
duration: 40s
protocol: zookeeper
network: {latency: {uniform: [1ms, 3ms]}}
workload: job-scheduler
faults:
  - {at: 20s..24s, crash: service leader, restart_after: 10s}
expect: {election_time: < 2.5s}
