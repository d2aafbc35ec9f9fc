# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: etcd-cut-off-acknowledges-nothing
description: The leader of etcd is cut off with a client that goes on writing to it; no write is acknowledged after the cut.
duration: 20s
protocol: {name: raft, preset: etcd-3.4, nodes: 3}
network: {latency: {uniform: [50us, 250us]}}
disk: {fsync: {uniform: [200us, 800us]}}
workload: {name: database-primary, clients: 1, rate: 20/s, arrival: steady}
faults:
  - {at: 0s, campaign: n1}
  - {at: 10025ms, partition: [[n1, clients], [n2, n3]], for: 9975ms}
preconditions: [leader_changes >= 1]
expect:
  # A write every 50 ms from the start: 200 until the cut, which is between two of them, and all are acknowledged
  # long before the next one. What comes after the cut is given up after a second, 179 of them before the end.
  detail.operations.ok: [">= 199", "<= 200"]
  detail.operations.info: ">= 170"
