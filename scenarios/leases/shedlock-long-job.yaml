# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: shedlock-long-job
description: >-
  A job that takes 5 min is scheduled every minute. Its lock lasts 1 min and is never renewed, so the job runs
  on several nodes at once.
duration: 30min
protocol: {name: shedlock, lock_at_most_for: 1min, job_duration: 5min, interval: 1min}
preconditions: [leader_changes >= 1]
expect:
  # From the second run on, the job always runs on more than one node.
  split_brain_time: "> 28min"
