# leadersim explain raft-returns.yaml
# Right: protocol.pre_vote=true
duration: 20s
protocol: {name: raft, nodes: 3, timeout: 1s}
faults:
  - {at: 1s, latency: 20ms, for: 3s, description: backup}
  - {at: 5s, isolate: a follower, for: 8s, description: switch reboot}
expect: {leader_changes: 0}
