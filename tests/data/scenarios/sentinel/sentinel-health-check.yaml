# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: sentinel-health-check
description: A client that asks the sentinels for the master loses fewer writes, but only from the moment that it reaches them.
duration: 35s
protocol: {name: redis-sentinel, down_after_milliseconds: 5s}
workload: {name: database-primary, rate: 10/s, arrival: steady, clients: 1, health_check: 1s}
faults:
  - {at: 10s, partition: [[leader, c1], [others]], for: 8s}
preconditions: [leader_changes >= 1]
expect:
  # The 8 s of the partition, and up to 1 s until the next question.
  lost_write_period: ["> 7.7s", "< 9.2s"]
  lost_writes: "< 93"
  split_brain_time: "> 10s"
