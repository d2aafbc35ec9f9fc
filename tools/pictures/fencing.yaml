schema: 3
warm_up: 0s
description: A partitioned Raft leader still reaches an external store, which rejects its old fencing token.
duration: 15s
protocol: {name: raft, nodes: 3, election_timeout: 2s..3s, heartbeat_interval: 200ms, check_quorum: false}
network: {latency: 1ms..5ms}
workload: {name: external-store, rate: 2/s, fenced: true}
faults:
  - {at: 5s, partition: [leader, others], for: 7s}
# The captions of the animation rely on these.
preconditions: [leader_changes >= 1, rejected_writes >= 1]
expect: {leader_changes: 1, split_brain_incidents: 1, stale_writes: 0}
