# Right: about 0.2 s, from the latency at 13 s.
schema: 3
warm_up: 0s
duration: 16s
protocol: {name: raft, nodes: 3}
network: {latency: {uniform: [1ms, 3ms]}}
faults:
  - {at: 2s, crash: followers, for: 10s}
  - {at: 13s, degrade: {from: leader, latency: 2s}, for: 2s}
