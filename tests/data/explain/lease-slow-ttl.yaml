# leadersim explain lease-slow-ttl.yaml
# Right: protocol.ttl
duration: 90s
protocol: {name: lease, nodes: 2, ttl: 60s, renew_interval: 2s, poll_interval: 1s}
faults:
  - {at: 3s, pause: s1, for: 1s, description: checkpoint}
  - {at: 10s, power_off: leader, description: host dies}
expect: {failover_time: < 20s}
