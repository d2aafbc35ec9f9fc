# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: same-identity
description: Two pods share an identity and call IsLeader(), which only compares identities. Both act as leader.
duration: 60s
protocol:
  {name: kubernetes, preset: controller-runtime, nodes: 2, identities: "web,web", is_leader: identity, unsafe: true}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: job-scheduler, interval: 1s}
preconditions: [leaderships >= 2]
expect:
  violations.assumptions_broken: ">= 1"
  # There is only one lease, so both pods lead in the same term and fencing cannot distinguish them.
  same_term: ">= 1"
  anomalies.jobs_run_twice: ">= 1"
  violations.election_safety: ">= 1"
  split_brain_incidents: ">= 1"
