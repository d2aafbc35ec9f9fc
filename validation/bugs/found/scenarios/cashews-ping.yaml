schema: 3
name: cashews-ping
seed: 0
warm_up: 0s
duration: 72s
protocol: {name: 'validation.bugs.found.services.cashews_lock:SPEC', nodes: 2}
network: {latency: 2ms}
nodes: {restart: 5s}
faults:
- when: {event: request_sent, request: PING, nth: 3}
  lose: reply
liveness: {heal_at: 1s, settle: 10s, within: 1min, each_must_lead: true}
expect: safety
