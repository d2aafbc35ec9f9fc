# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: same-identity
description: Two pods have one identity and ask IsLeader(), which compares identities only; both lead.
duration: 60s
protocol:
  {name: kubernetes, preset: kubernetes-defaults, nodes: 2, identities: "web,web", is_leader: identity, unsafe: true}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: job-scheduler, interval: 1s}
preconditions: [detail.leaderships >= 2]
expect:
  detail.violations.assumptions_broken: ">= 1"
  # There is one lease, so that both lead in one term, and no fence tells them apart.
  same_term: ">= 1"
  detail.anomalies.jobs_run_twice: ">= 1"
