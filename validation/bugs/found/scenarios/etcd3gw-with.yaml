schema: 3
warm_up: 0s
name: fuzz-tools-bugs-found-services-etcd3gw-with
seed: 0
duration: 391s
protocol: {name: 'validation.bugs.found.services.etcd3gw_with:SPEC', nodes: 2}
network: {latency: 2ms}
nodes: {restart: 5s}
faults: []
liveness: {heal_at: 20s, settle: 10s, within: 6min, each_must_lead: true}
expect: safety
description: 'exclusive_leadership is violated: n1 (term 1) and n2 (term 2) both consider themselves leader'
