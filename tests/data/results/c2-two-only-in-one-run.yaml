schema: 3
warm_up: 0s
name: c2-two-only-in-one-run
duration: 80s
protocol: {name: kubernetes}
network: {latency: 2ms}
faults:
  - {at: 20s..25s, pause: leader, for: 25s}
