schema: 3
warm_up: 0s
duration: 4min
protocol: {name: etcd-cluster, preset: etcd-3.4, nodes: 3, heartbeat_interval: 3s, election_timeout: 15s}
workload: {name: database-primary, rate: 6/min, clients: 1}
faults:
  - {at: 60s..65s, isolate: a follower, for: 70s}
expect: {downtime: 0s}
