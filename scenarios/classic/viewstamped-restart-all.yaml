# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: viewstamped-restart-all
description: "All replicas lose power at once. Nothing is on their disks, so nobody can tell the others what view it is: they wait for ever."
duration: 30s
protocol: {name: viewstamped-replication, nodes: 5}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
faults:
  - {at: 10s, crash: all, restart_after: 1s}
preconditions: [detail.elections >= 2]
expect:
  # At most f failures, says the paper (§2); this is more.
  detail.elections.not_recovered: 1
  availability: "< 40%"
