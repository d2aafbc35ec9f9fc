schema: 3
warm_up: 0s
name: c3-bully-split
duration: 60s
protocol: {name: bully, nodes: 3}
network: {latency: 2ms}
faults:
  - {at: 20s..25s, partition: [[leader],[others]], for: 25s}
