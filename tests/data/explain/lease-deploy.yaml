# leadersim explain lease-deploy.yaml
# Right: protocol.release_on_stop=true
duration: 60s
protocol: {name: lease, nodes: 2, ttl: 20s, release_on_stop: false}
faults:
  - {at: 5s, crash: a follower, for: 2s, description: OOM}
  - {at: 20s, stop: leader, for: 30s, description: deploy}
expect: {longest_outage: < 5s}
