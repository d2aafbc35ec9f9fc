schema: 3
name: dramatiq-double-release
seed: 0
warm_up: 0s
duration: 81s
protocol: {name: 'validation.bugs.found.services.dramatiq_mutex:SPEC', nodes: 2}
network: {latency: 2ms}
nodes: {restart: 5s}
faults:
- when: {event: request_sent, request: MULTI SET, nth: 1}
  lose: reply
  isolate_for: 6s
liveness: {heal_at: 10s, settle: 10s, within: 1min, each_must_lead: true}
expect: safety
