schema: 3
name: pysyncobj-restart
seed: 4
warm_up: 0s
duration: 10870ms
protocol: {name: 'validation.bugs.found.services.pysyncobj_store:SPEC', nodes: 3}
network: {latency: 2ms}
faults:
- at: 0s
  degrade:
    latency:
      uniform: [1ms, 300ms]
  for: 10s
- when: {event: applied, node: leader, nth: 25}
  times: 5
  reset_connections: contenders
  to: that node
- when: {event: applied, node: leader, nth: 25}
  times: 5
  crash: that node
  for: 1561ms
expect: safety
