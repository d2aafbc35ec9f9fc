# Right: two nodes lead when the run stops; FAILED or inconclusive.
schema: 3
warm_up: 0s
duration: 40s
protocol: {name: lock-server, ttl: 5s}
network: {latency: {uniform: [1ms, 3ms]}}
stop_when: {event: leader_elected, nth: 2}
expect: {split_brain_incidents: 0}
workload: external-store
faults:
  - {at: 10s, clock: {of: leader, rate: -50%}}
  - {at: 15s, partition: [[leader], [servers]], for: 20s}
