# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: api-hangs-60s
description: The Kubernetes API server hangs for a minute. The leader stops in time, and there is no leader until one lease after the server recovers.
duration: 120s
protocol: {name: kubernetes, preset: controller-runtime}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: job-scheduler, interval: 2s, late_after: 500ms, catch_up: 10s}
faults:
  - {at: 30s, pause: s1, for: 60s, description: it accepts connections and answers nothing}
preconditions: [gaps.claimed >= 2]
expect:
  violations.assumptions_broken: 0
  # The leader starts a renewal within 2 s and retries for 10 s. When the server resumes, it first applies the last
  # renewal that it received, so all contenders wait another 15 s and then for their next poll. That includes the
  # old leader, which has restarted with a new identity.
  gaps.claimed.longest: [62s, 70s]
  # Jobs that are too far overdue are skipped.
  anomalies.jobs_missed: [20, 30]
  anomalies.jobs_run_twice: 0
