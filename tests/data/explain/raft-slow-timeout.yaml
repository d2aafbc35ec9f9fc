# leadersim explain raft-slow-timeout.yaml
# Right: protocol.election_timeout
duration: 30s
protocol: {name: raft, nodes: 3, election_timeout: 8s..16s, heartbeat_interval: 200ms}
faults:
  - {at: 1s, pause: a follower, for: 1s, description: GC}
  - {at: 5s, power_off: leader, description: host dies}
expect: {failover_time: < 7s}
