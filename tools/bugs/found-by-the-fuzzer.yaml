schema: 2
name: fuzz-etcdraft
description: 'convergence is violated: no leader served after everything except n3 was healed'
seed: 6
duration: 111215ms
liveness: {heal_at: 15s, within: 96s, crash: leader}
protocol: {name: 'tools.conformance.libraries:old_etcdraft'}
network: {latency: 6ms}
clocks:
  drift:
    uniform: [-9000ppm, 9000ppm]
  offset:
    uniform: [-400000us, 400ms]
faults:
- {until: 21215ms, every: 4s, first: 1s, jitter: 4424389us, stop: leader, restart_after: 5500ms}
expect: safety
