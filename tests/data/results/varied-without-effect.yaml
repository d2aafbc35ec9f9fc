schema: 2
name: ticks
description: The leader of three Raft servers that count ticks is killed.
duration: 15s
protocol: {name: raft, tick: 100ms, nodes: 3}
network: {latency: {uniform: [0.2ms, 0.8ms]}}          # one way
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}    # etcd_disk_wal_fsync_duration_seconds
workload: {name: database-primary, rate: 5/s}
faults:
  - {at: 5s..10s, crash: leader, restart_after: 5s}
