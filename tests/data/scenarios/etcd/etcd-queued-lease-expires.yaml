# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: etcd-queued-lease-expires
description: A candidate's lease expires while it waits. When the leader resigns it wins anyway, and so does the next in the queue.
duration: 20s
seed: 2  # partitions the second in the queue, whose watch and keep-alives use different members, and which gives up late
# The leader resigns 15.7 s after it was elected.
protocol: {name: etcd, preset: etcd-3.5, nodes: 3, servers: 3, ttl: 5s, hold_for: 15700ms}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
faults:
  # All clients started together and send a keep-alive every 2 s; the partition begins just after one. The lease
  # expires 5 to 5.5 s later. The client times it from the reply and checks once a second, so it gives up after 5 to 6 s.
  - {when: {event: leader_elected}, delay: 10010ms, partition: [[a follower], [others]], for: 5600ms}
# Campaign does not recheck its own key after waiting, so the client leads alongside the next in the queue.
preconditions: [leaderships >= 2, split_brain_incidents >= 1]
expect:
  same_term: 0
  split_brain_incidents: ">= 1"
