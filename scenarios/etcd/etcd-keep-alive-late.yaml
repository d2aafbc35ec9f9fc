# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: etcd-keep-alive-late
description: The reply to a keep-alive is slow, then the leader is cut off; it counts its lease from the reply, etcd from the request.
duration: 25s
protocol: {name: etcd-election, preset: etcd-3.5, nodes: 3, servers: 3, ttl: 5s}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
faults:
  # The keep-alive that is sent 10 s after the election is handled at once, and its answer takes 1.5 s.
  - {when: {event: leader_elected}, delay: 9900ms, degrade: {from: servers, to: leader, latency: 1500ms}, for: 2s}
  - {when: {event: leader_elected}, delay: 10100ms, cut: {from: leader, to: servers}, for: 10s}
preconditions: [leader_changes >= 1]
expect:
  # 1.5 s of delay and up to 1 s of the deadline loop, less up to 0.5 s of the lessor's scan.
  detail.overlaps: ">= 1"
  detail.overlaps.longest: [">= 1s", "<= 2.6s"]
