# Right, with seed 0: 0.75 s in both, from the server's crash until the client leads again; PASSED.
schema: 3
warm_up: 0s
duration: 40s
protocol: zookeeper
network: {latency: {uniform: [1ms, 3ms]}}
workload: job-scheduler
faults:
  - {at: 20s..24s, crash: service leader, for: 10s}
expect: {election_time: < 2.5s}
