schema: 3
warm_up: 0s
name: fuzz-tools-bugs-found-services-aiozk-lock
seed: 0
duration: 80s
protocol: {name: 'validation.bugs.found.services.aiozk_lock:SPEC', nodes: 2}
network: {latency: 2ms}
nodes: {restart: 5s}
faults:
- when: {event: request_sent, request: ping, nth: 2}
  lose: reply
liveness: {heal_at: 4s, settle: 11s, within: 64s, each_must_lead: true}
expect: safety
preconditions: [missed_faults == 0]
description: 'progress is violated: n1 and n2 did not lead within 64s, although all faults had ended and
  each leader was killed'
