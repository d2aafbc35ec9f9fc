schema: 3
warm_up: 0s
name: fuzz-etcdraft
description: 'convergence is violated: no leader served after everything except n1 was healed'
seed: 10
duration: 103135ms
liveness: {heal_at: 7s, within: 96s, crash: minority}
protocol: {name: 'validation.conformance.libraries:old_etcdraft'}
network: {latency: 2ms}
faults:
- {until: 13135ms, every: 4s, first: 1s, pause: a server, for: 6s}
expect: safety
