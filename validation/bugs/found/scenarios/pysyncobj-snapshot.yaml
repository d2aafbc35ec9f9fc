schema: 3
name: pysyncobj-snapshot
seed: 1013
warm_up: 0s
duration: 8s
protocol: {name: 'validation.bugs.found.services.pysyncobj_store:SPEC', nodes: 3}
network: {latency: 2ms}
faults:
- {at: 0s, degrade: {latency: {uniform: [1ms, 168ms]}}, for: 12s}
- {when: {event: applied, node: leader, nth: 12}, times: 5, reset_connections: contenders, to: that node}
- {when: {event: applied, node: leader, nth: 12}, times: 5, isolate: that node, for: 1500ms}
expect: safety
