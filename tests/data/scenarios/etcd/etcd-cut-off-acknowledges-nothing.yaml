# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: etcd-cut-off-acknowledges-nothing
description: etcd's leader is partitioned together with a client that keeps writing to it. No further write is acknowledged.
duration: 20s
protocol: {name: etcd-cluster, preset: etcd-3.4, nodes: 3}
network: {latency: {uniform: [50us, 250us]}}
disk: {fsync: {uniform: [200us, 800us]}}
workload: {name: database-primary, clients: 1, rate: 20/s, arrival: steady}
faults:
  - {at: 0s, campaign: n1}
  - {at: 10025ms, partition: [[n1, clients], [n2, n3]]}
preconditions: [leader_changes >= 1]
expect:
  # There is a write every 50 ms, so 200 before the partition. It falls between two writes, and each is acknowledged
  # long before the next. Later writes time out after 1 s, 179 of them within the duration.
  operations.ok: [">= 199", "<= 200"]
  operations.info: ">= 170"
  # The client never reaches the successor.
  not_recovered: 1
