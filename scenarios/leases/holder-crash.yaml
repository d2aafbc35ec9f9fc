# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: holder-crash
description: The holder of a lease dies; nobody can lead before the server sees the end of its lease.
duration: 30s
protocol: {name: lock-server, ttl: 3s, poll_interval: 200ms}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: job-scheduler, interval: 500ms, late_after: 100ms, fenced: true}
faults:
  - {at: 10s, crash: leader, restart_after: 10s}
preconditions: [leader_changes >= 1]
expect:
  detail.overlaps: 0
  # The lease was renewed at most a third of it, and a round trip, before the crash; a contender asks every 200 ms.
  detail.election.elected.longest: [1.9s, 3.3s]
  # Nobody starts jobs meanwhile; the next leader catches up with them. None is lost, and none runs twice.
  detail.anomalies.jobs_run_twice: 0
  detail.anomalies.jobs_missed: 0
  detail.anomalies.late_starts: ">= 3"
