# With quorum 3 and one sentinel down, no failover is possible by design, so liveness is not violated.
schema: 3
warm_up: 0s
duration: 100s
protocol: {name: redis-sentinel, down_after_milliseconds: 5s, sentinels: 3, quorum: 3}
liveness: {heal_at: 10s, within: 60s, crash: [n1, s1]}
