# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: viewstamped-restart-all
description: All replicas lose power at once. They keep nothing on disk, so none knows the current view and all wait forever.
duration: 30s
protocol: {name: viewstamped-replication, nodes: 5}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
faults:
  - {at: 10s, crash: all, restart_after: 1s}
preconditions: [detail.elections >= 2]
expect:
  # The paper assumes at most f failures (§2), and this exceeds that.
  not_recovered: 1
  availability: "< 40%"
