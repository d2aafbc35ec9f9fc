# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: lying-fsync
description: All disks say durable and are not; when power fails, acknowledged commands are gone. No protocol survives that.
duration: 20s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 5s, disk: {of: all, lying: true}, for: 6s}
  - {at: 10s, crash: all, restart_after: 2s}
preconditions: [detail.leaderships >= 2]
expect:
  lost_writes: "> 0"
  # Commands of five seconds are lost everywhere, and others take their places in the log. This breaks what
  # Raft assumes of its disks, so it is reported, but not as Raft's fault.
  detail.violations: 0
  detail.violations.assumptions_broken: ">= 1"
