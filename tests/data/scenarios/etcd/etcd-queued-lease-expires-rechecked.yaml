# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: etcd-queued-lease-expires-rechecked
description: A candidate's lease expires while it waits. It rechecks its own key, as Mutex.Lock does and Election.Campaign does not, and so does not lead.
duration: 20s
seed: 2  # the same as in etcd-queued-lease-expires
protocol: {name: etcd, preset: etcd-3.5, nodes: 3, servers: 3, ttl: 5s, hold_for: 15700ms, recheck_key: true}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
faults:
  - {when: {event: leader_elected}, delay: 10010ms, partition: [[a follower], [others]], for: 5600ms}
preconditions: [leaderships >= 2]
expect:
  stale_leader_time: 0s
