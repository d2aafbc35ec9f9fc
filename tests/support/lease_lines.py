"""Lines of YAML that several tests add to `short_scenarios.lease_scenario`."""

IDLE = "workload: {name: external-store, rate: 2/s}"
BUSY = "workload: {name: external-store, rate: 2/s, work: 490ms}"
FENCED = "workload: {name: external-store, rate: 2/s, fenced: true}"
PAUSE = "faults: [{at: 5s..7s, pause: leader, for: 8s}]"
RAFT = "protocol: {name: raft, nodes: 3, timeout: 4s, pre_vote: true, check_quorum: true}"
