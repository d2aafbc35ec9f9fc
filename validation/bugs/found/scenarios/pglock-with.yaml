schema: 3
name: fuzz-pglock-with
seed: 0
warm_up: 0s
duration: 72s
protocol: {name: 'validation.bugs.found.services.pglock_with:SPEC', nodes: 2}
network: {latency: 2ms}
nodes: {restart: 5s}
faults:
- when: {event: request_sent, request: SELECT pg_advisory_lock(*), nth: 1}
  lose: reply
liveness: {heal_at: 1s, settle: 10s, within: 1min, each_must_lead: true}
expect: safety
preconditions: [missed_faults == 0]
