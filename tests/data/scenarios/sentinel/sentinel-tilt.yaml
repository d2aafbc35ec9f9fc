# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: sentinel-tilt
description: The sentinels are paused for 3 s shortly before the master dies. They enter TILT mode, and do nothing for 30 s.
duration: 45s
protocol: {name: redis-sentinel, down_after_milliseconds: 5s}
workload: {name: database-primary, rate: 10/s, arrival: steady, clients: 1}
faults:
  - {at: 5s, pause: servers, for: 3s}
  - {at: 10s, crash: leader}
preconditions: [leader_changes >= 1]
expect:
  failover_time: ["> 28s", "< 30s"]  # TILT lasts from 8 s to 38 s
