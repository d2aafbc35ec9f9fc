# The client finds the new master some time after the failover has ended.
schema: 3
warm_up: 0s
duration: 15s
protocol: {name: redis-sentinel, down_after_milliseconds: 3s}
workload: {name: database-primary, rate: 50/s, clients: 1, health_check: 50ms}
faults:
  - {at: 6s, crash: leader}
