schema: 3
warm_up: 0s
name: fuzz-validation-bugs-found-services-huey-lock
seed: 0
duration: 72s
protocol: {name: 'validation.bugs.found.services.huey_lock:SPEC', nodes: 2}
network: {latency: 2ms}
nodes: {restart: 5s}
faults:
- when: {event: request_sent, request: HSETNX huey.results.app, nth: 1}
  lose: reply
liveness: {heal_at: 1s, settle: 10s, within: 1min, each_must_lead: true}
expect: safety
preconditions: [missed_faults == 0]
description: 'progress is violated: n1 and n2 did not lead within 1min, although all faults had ended
  and each leader was killed'
