# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: lying-fsync
description: All disks acknowledge fsync without persisting, so a power failure loses acknowledged commands. No protocol survives that.
duration: 20s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s}
faults:
  - {at: 5s, disk: {of: all, lying: true}, for: 6s}
  - {at: 10s, crash: all, for: 2s}
preconditions: [leaderships >= 2]
expect:
  lost_writes: "> 0"
  # Every server loses five seconds of commands, and other commands take their places in the log. This breaks Raft's
  # assumption about disks, so it is reported as a broken assumption and not as a bug in Raft.
  violations: 0
  violations.assumptions_broken: ">= 1"
