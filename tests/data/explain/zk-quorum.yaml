# leadersim explain zk-quorum.yaml
# Right: protocol.servers=5
duration: 50s
protocol: {name: zookeeper, nodes: 2, session_timeout: 6s}
faults:
  - {at: 5s, power_off: s1, for: 35s, description: maintenance}
  - {at: 15s, power_off: s2, for: 25s, description: disk dies}
