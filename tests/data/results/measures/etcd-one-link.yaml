# The follower deposes the leader at the instant at which the only fault ends.
schema: 3
warm_up: 0s
description: One follower cannot reach the leader for a minute; both reach the third member.
duration: 80s
protocol: {name: etcd-cluster, preset: etcd-3.4, nodes: 3}
workload: {name: database-primary, rate: 5/s}
faults:
  - {at: 10s, partition: [[leader], [a follower]], for: 60s}
