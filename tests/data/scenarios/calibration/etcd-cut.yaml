# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: etcd-cut
description: The etcd leader is partitioned from both followers, with a client on each side. It leads until CheckQuorum makes it step down.
duration: 20s
protocol: {name: etcd-cluster, preset: etcd-3.4, nodes: 3}
network: {latency: {uniform: [50us, 250us]}}
disk: {fsync: {uniform: [200us, 800us]}}
workload: {name: database-primary, clients: 2, rate: 4/s}
faults:
  - {when: {event: leader_elected}, delay: 8s, jitter: 2s, partition: [[leader, c1], [others]], for: 10s}
preconditions: [leader_changes >= 1]
expect:
  # One to two election timeouts after the last answer that counted.
  election_time: ">= 800ms"
