# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: shedlock-node-killed
description: >-
  A node is killed while it runs the job. No other node runs the job until the lock expires after 10 min.
warm_up: 0s  # the crash must come 10 s into a job
duration: 20min
protocol: {name: shedlock, lock_at_most_for: 10min, job_duration: 30s, interval: 1min}
faults:
  - {at: 130s, crash: leader}
preconditions: [leader_changes >= 1]
expect:
  split_brain_time: 0s
  # The lock was taken at 2 min, so the next run is at 12 min.
  failover_time: [589s, 591s]
  # The runs at 3 min to 11 min.
  anomalies.jobs_missed: 9
