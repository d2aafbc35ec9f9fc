# A follower returns and deposes the leader. It last heard the leader 30 s before, but the majority did not.
schema: 3
warm_up: 0s
seed: 4
duration: 48s
protocol: {name: raft, nodes: 3, election_timeout: [1s, 2s], heartbeat_interval: 200ms}
network: {latency: {uniform: [1ms, 3ms]}}
faults:
  - {at: 8s, isolate: a follower, for: 30s}
