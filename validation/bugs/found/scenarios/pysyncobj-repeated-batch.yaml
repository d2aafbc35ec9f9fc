schema: 3
name: pysyncobj-repeated-batch
seed: 1
warm_up: 0s
duration: 8255ms
protocol: {name: 'validation.bugs.found.services.pysyncobj_store:WITHOUT_SNAPSHOTS', nodes: 3}
network: {latency: 2ms}
faults:
- at: 0s
  degrade:
    latency:
      uniform: [1ms, 100ms]
  for: 12488ms
- when: {event: applied, node: leader, nth: 30}
  times: 5
  reset_connections: contenders
  to: that node
expect: safety
