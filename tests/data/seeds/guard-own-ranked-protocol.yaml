# leadersim run guard-own-ranked-protocol.yaml --trust
# Right: PASSED. In this protocol the highest name leads, so n1 is a follower in every run.
duration: 10s
protocol: {name: "ranked:SPEC", nodes: 3}
faults: [{at: 2s, crash: n1}]
expect: {leader_changes: 0}
