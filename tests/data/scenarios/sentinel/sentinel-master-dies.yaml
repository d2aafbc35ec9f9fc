# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: sentinel-master-dies
description: The machine of the master dies, together with its sentinel. The other two sentinels promote a replica.
duration: 20s
protocol: {name: redis-sentinel, down_after_milliseconds: 5s}
workload: {name: database-primary, rate: 10/s, arrival: steady, clients: 1}
faults:
  - {at: 10s, power_off: [n1, s1]}
accept: [replication-lag]
preconditions: [leader_changes >= 1]
expect:
  # Up to 1 s until the next PING, 5 s without a reply, and less than 1 s to agree, vote and promote.
  failover_time: ["> 5s", "< 8s"]
  lost_writes: "<= 1"  # only a write that was on its way to the replicas
