# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: etcd-queued-lease-expires-rechecked
description: The same, with the look at the own key that Mutex.Lock has and Election.Campaign lacks.
duration: 20s
seed: 2  # that of the scenario without the look
protocol: {name: etcd-election, preset: etcd-3.5, nodes: 3, servers: 3, ttl: 5s, hold_for: 15700ms, recheck_key: true}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
faults:
  - {when: {event: leader_elected}, delay: 10010ms, partition: [[a follower], [others]], for: 5600ms}
preconditions: [leader_changes >= 1]
expect:
  detail.overlaps: 0
