# With a clock rate of -50%, the holder overstays its lease. That split brain raises the availability.
schema: 3
warm_up: 0s
duration: 16s
protocol: {name: lock-server, nodes: 3, ttl: 3s, poll_interval: 100ms}
workload: {name: external-store, rate: 5/s}
faults:
  - {at: 2s, clock: {of: leader, rate: 0%}}
  - {at: 5s..6s, partition: [[leader], [others]], for: 8s}
