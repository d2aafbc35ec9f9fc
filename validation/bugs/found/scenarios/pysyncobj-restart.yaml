# Written by hand, so that the library's other bugs play no part. n2 dies in the tick that writes its snapshot.
schema: 3
name: pysyncobj-restart
seed: 1
warm_up: 0s
duration: 8s
protocol: {name: 'validation.bugs.found.services.pysyncobj_store:SPEC', nodes: 3}
network: {latency: {uniform: [20ms, 100ms]}}
faults:
- {at: 0s, crash: n3, for: 4s}
- {when: {event: applied, node: n2, nth: 20}, crash: n2, for: 1s}
- {when: {event: applied, node: n2, nth: 20}, delay: 300ms, crash: n1}
expect: safety
