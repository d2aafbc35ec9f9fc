schema: 3
warm_up: 0s
name: no-lease-reads
description: The leader of three Raft servers is killed.
duration: 15s
protocol: {name: raft, nodes: 3}
network: {latency: {uniform: [0.2ms, 0.8ms]}}          # one way
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}    # etcd_disk_wal_fsync_duration_seconds
workload: {name: database-primary, rate: 5/s}
faults:
  - {at: 5s..10s, crash: leader, for: 5s}
