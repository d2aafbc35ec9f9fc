schema: 3
warm_up: 0s
name: fuzz-tools-bugs-found-services-redis-lock-py-timeout
seed: 0
duration: 88s
protocol: {name: 'validation.bugs.found.services.redis_lock_py_timeout:SPEC', nodes: 2}
network: {latency: 2ms}
nodes: {restart: 5s}
faults:
- when: {event: request_sent, request: HELLO *, nth: 3}
  lose: reply
  isolate_for: 16s
liveness: {heal_at: 17s, settle: 10s, within: 1min, each_must_lead: true}
expect: safety
preconditions: [missed_faults == 0]
description: 'uncaught_exception is violated: n2 raised ValueError at redis/_parsers/socket.py:95 in _read_from_socket'
