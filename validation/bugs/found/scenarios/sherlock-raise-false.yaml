schema: 3
warm_up: 0s
name: fuzz-tools-bugs-found-services-sherlock-kubernetes
seed: 0
duration: 75s
protocol: {name: 'validation.bugs.found.services.sherlock_kubernetes:SPEC', nodes: 2}
network: {latency: 2ms}
nodes: {restart: 5s}
faults:
- when: {event: request_sent, request: PUT /apis/coordination.k8s.io/v1/namespaces/default/leases/job,
    nth: 1}
  lose: reply
liveness: {heal_at: 4s, settle: 10s, within: 1min, each_must_lead: true}
expect: safety
preconditions: [missed_faults == 0]
description: 'uncaught_exception is violated: n1 raised TypeError at sherlock/lock.py:1057 in _renew'
