# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: frozen-vms
description: Three Kubernetes controllers run on virtual machines that each freeze twice a month, in a zone that is isolated three times a year. Occasionally two of them act at once.
duration: 1h                     # of a plain run; leadersim year simulates a year
protocol: {name: kubernetes, preset: controller-runtime, nodes: 3}
network: {latency: {uniform: [0.5ms, 2ms]}}
clocks: {drift: {uniform: [-200ppm, 200ppm]}}
workload: {name: external-store, rate: 1/s, work: 50ms}
faults:
  - {rate: 24/year, pause: each contender, for: {uniform: [5s, 40s]}, description: VM freezes}
  - {rate: 3/year, isolate: a contender, for: {lognormal: {median: 1min, p99: 10min}}, description: zone cut off}
preconditions: [startup_time < 1min]
