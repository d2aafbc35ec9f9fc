# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: api-hangs-60s
description: The API server hangs for a minute; the leader stops acting in time, and nobody leads until a lease later.
duration: 120s
protocol: {name: kubernetes, preset: kubernetes-defaults}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: job-scheduler, interval: 2s, late_after: 500ms, catch_up: 10s}
faults:
  - {at: 30s, pause: s1, for: 60s, description: it accepts connections and answers nothing}
preconditions: [detail.outages.leadership >= 2]
expect:
  detail.violations.assumptions_broken: 0
  # It tries for 10 s, after up to 2 s. When the server goes on, it first does the last renewal that it got. So
  # all wait for another 15 s, and for their next poll, the old leader too: it has started with a new identity.
  detail.outages.leadership.longest: [62s, 70s]
  # Jobs of which it is too late to start them are left out.
  detail.anomalies.jobs_missed: [20, 30]
  detail.anomalies.jobs_run_twice: 0
