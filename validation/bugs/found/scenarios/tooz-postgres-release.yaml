schema: 3
warm_up: 0s
name: fuzz-tools-bugs-found-services-tooz-postgres
seed: 0
duration: 79s
protocol: {name: 'validation.bugs.found.services.tooz_postgres:SPEC', nodes: 2}
network: {latency: 2ms}
nodes: {restart: 5s}
faults:
- when: {event: request_sent, request: 'SELECT pg_advisory_unlock(*, *);', nth: 1}
  lose: reply
liveness: {heal_at: 8s, settle: 10s, within: 1min, each_must_lead: true}
expect: safety
preconditions: [missed_faults == 0]
description: 'progress is violated: n1 did not lead within 1min, although all faults had ended and each
  leader was killed'
