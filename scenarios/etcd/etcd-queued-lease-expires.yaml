# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: etcd-queued-lease-expires
description: A candidate's lease ends while it waits; when the leader resigns it wins all the same, beside the next in the queue.
duration: 20s
seed: 2  # a follower is cut off that is the second in the queue and watches at another member than it keeps its lease alive
# The leader resigns 15.7 s after it was elected.
protocol: {name: etcd-election, preset: etcd-3.5, nodes: 3, servers: 3, ttl: 5s, hold_for: 15700ms}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
faults:
  # All clients began together, and send a keep-alive every 2 s: this is right after one of them. The lease is
  # over 5 to 5.5 s later, and the client, which counts from a reply and looks once a second, gives up after 6 s.
  - {when: {event: leader_elected}, delay: 10010ms, partition: [[a follower], [others]], for: 5600ms}
# Campaign does not look for its own key when the wait is over, so that it leads beside the next in the queue.
preconditions: [leader_changes >= 1, detail.overlaps >= 1]
expect:
  same_term: 0
