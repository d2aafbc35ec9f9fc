schema: 3
warm_up: 0s
name: fuzz-tools-bugs-found-services-kubernetes-asyncio-election
seed: 0
duration: 88s
protocol: {name: 'validation.bugs.found.services.kubernetes_asyncio_election:SPEC', nodes: 2}
network: {latency: 2ms}
nodes: {restart: 5s}
faults:
- when: {event: request_sent, request: PUT /apis/coordination.k8s.io/v1/namespaces/default/leases/job,
    nth: 1}
  lose: reply
  isolate_for: 16s
liveness: {heal_at: 17s, settle: 10s, within: 1min, each_must_lead: true}
expect: safety
preconditions: [missed_faults == 0]
description: 'exclusive_leadership is violated: n1 (term 1) and n2 (term 2) both consider themselves leader'
