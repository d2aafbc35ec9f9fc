# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: etcd-keep-alive-late-by-request
description: A keep-alive reply is delayed, and the leader is then partitioned. Its session is timed from the request, with no polling loop, and ends in time.
duration: 25s
protocol: {name: etcd, preset: etcd-3.5, nodes: 3, servers: 3, ttl: 5s, deadline: request, ensure_leadership: always}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
faults:
  - {when: {event: leader_elected}, delay: 9900ms, degrade: {from: servers, to: leader, latency: 1500ms}, for: 2s}
  - {when: {event: leader_elected}, delay: 10100ms, cut: {from: leader, to: servers}, for: 10s}
preconditions: [leader_changes >= 1]
expect:
  stale_leader_time: 0s
