# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: zk-kazoo-paused
description: The leader of a kazoo election is paused for longer than its session. Nothing interrupts its function when it resumes.
duration: 40s
protocol: {name: zookeeper, recipe: kazoo, session_timeout: 4s}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
workload: {name: external-store, rate: 20/s, fenced: true}
faults:
  - {at: 12s, pause: leader, for: 8s}
preconditions: [leader_changes >= 1]
expect:
  # From the end of the session (2.6 s to 6 s after the pause began) to the end of the run.
  stale_leader_time: "> 20s"
  # Fencing rejects the old leader's writes: 20 per second for 20 s.
  stale_writes: 0
  rejected_writes: ">= 300"
