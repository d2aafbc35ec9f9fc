schema: 3
warm_up: 0s
name: fuzz-tools-bugs-found-services-redis-lock-reused
seed: 0
duration: 80s
protocol: {name: 'validation.bugs.found.services.redis_lock_reused:SPEC', nodes: 2}
network: {latency: 2ms}
nodes: {restart: 5s}
faults:
- when: {event: request_sent, request: EVALSHA, nth: 1}
  lose: reply
  isolate_for: 6s
liveness: {heal_at: 9s, settle: 10s, within: 1min, each_must_lead: true}
expect: safety
preconditions: [missed_faults == 0]
description: 'progress is violated: n1 and n2 did not lead within 1min, although all faults had ended
  and each leader was killed'
