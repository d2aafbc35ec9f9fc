schema: 3
warm_up: 0s
name: fuzz-validation-bugs-found-services-huey-lock
seed: 0
duration: 88s
protocol: {name: 'validation.bugs.found.services.huey_lock:SPEC', nodes: 2}
network: {latency: 2ms}
nodes: {restart: 5s}
faults:
- when: {event: request_sent, request: HEXPIRE huey.results.app, nth: 1}
  pause: that node
  for: 16s
liveness: {heal_at: 17s, settle: 10s, within: 1min, each_must_lead: true}
expect: safety
preconditions: [missed_faults == 0]
description: 'exclusive_leadership is violated: n2 (term 3) and n1 (term 4) both consider themselves leader'
