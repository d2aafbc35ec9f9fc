# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: holder-crash
description: The lease holder crashes. There is no new leader until the lease expires on the server.
duration: 30s
protocol: {name: lock-server, ttl: 3s, poll_interval: 200ms}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: job-scheduler, interval: 500ms, late_after: 100ms, fenced: true}
faults:
  - {at: 10s, crash: leader, for: 10s}
preconditions: [leader_changes >= 1]
expect:
  stale_leader_time: 0s
  # The last renewal was at most a third of the lease, plus a round trip, before the crash. Contenders poll every
  # 200 ms.
  election_time: [1.9s, 3.3s]
  # No jobs start during the outage, and the next leader catches up. No job is missed or runs twice.
  anomalies.jobs_run_twice: 0
  anomalies.jobs_missed: 0
  anomalies.late_starts: ">= 3"
