schema: 2
name: etcd
description: The leader of an etcd with three members is killed.
duration: 15s
protocol: {name: etcd-cluster, preset: etcd-3.5, nodes: 3}
network: {latency: {uniform: [0.2ms, 0.8ms]}}          # one way
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}    # etcd_disk_wal_fsync_duration_seconds
workload: {name: database-primary, rate: 5/s}
faults:
  - {at: 5s..10s, crash: leader, restart_after: 5s}
