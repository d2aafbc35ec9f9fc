# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 2
name: redlock-clock-jump
description: The clocks of three Redis nodes run fast for a while. The lock expires on them while its holder still relies on it.
duration: 20s
protocol: {name: redlock, ttl: 10s, node_timeout: 20ms}
network: {latency: 1ms}
workload: {name: external-store, rate: 20/s}
faults:
  - {at: 5s, isolate: leader, for: 12s}
  - {at: 5s, clock: {of: [s1, s2, s3], rate: 500%}, for: 3s}
preconditions: [leader_changes >= 1]
expect:
  violations: 0
  stale_writes: "> 0"
  # Redlock assumes that clocks agree to about 1%.
  violations.assumptions_broken: ">= 1"
  split_brain_time: ">= 2s"
