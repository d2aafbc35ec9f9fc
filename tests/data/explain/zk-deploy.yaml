# leadersim explain zk-deploy.yaml
# Right: protocol.close_on_stop=true
duration: 60s
protocol: {name: zookeeper, nodes: 2, session_timeout: 12s}
faults:
  - {at: 5s, latency: 50ms, for: 10s, description: backup}
  - {at: 25s, stop: leader, for: 20s, description: deploy}
