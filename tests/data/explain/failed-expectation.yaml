duration: 3s
protocol: {name: raft, nodes: 3}
faults: [{at: 1s, crash: leader}]
expect: {leader_changes: 0}
