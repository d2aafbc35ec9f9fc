# leadersim explain lock-restart.yaml
# Right: protocol.restart_wait=true
duration: 30s
protocol: {name: lock-server, ttl: 12s, poll_interval: 300ms, durable: token, restart_wait: false, unsafe: true}
workload: {name: external-store, rate: 4/s}
faults:
  - {at: 2s, latency: 30ms, for: 3s, description: backup}
  - {at: 9s, crash: s1, for: 300ms, description: restart}
