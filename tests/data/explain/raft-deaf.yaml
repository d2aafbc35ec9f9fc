# leadersim explain raft-deaf.yaml
# Right: protocol.check_quorum=true
duration: 25s
protocol: {name: raft, nodes: 3, timeout: 1s}
workload: {name: database-primary, rate: 4/s}
faults:
  - {at: 1s, latency: 20ms, for: 2s, description: backup}
  - {at: 5s, cut: {from: followers, to: leader}, for: 15s, description: one-way firewall rule}
expect: {longest_outage: < 8s}
