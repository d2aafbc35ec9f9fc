# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: etcd-keep-alive-late
description: A keep-alive reply is delayed, and the leader is then partitioned. It times its lease from the reply, but etcd times it from the request.
duration: 25s
protocol: {name: etcd, preset: etcd-3.5, nodes: 3, servers: 3, ttl: 5s}
network: {latency: {uniform: [200us, 1ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 4ms}}}
faults:
  # The keep-alive sent 10 s after the election is handled at once, and its reply takes 1.5 s.
  - {when: {event: leader_elected}, delay: 9900ms, degrade: {from: servers, to: leader, latency: 1500ms}, for: 2s}
  - {when: {event: leader_elected}, delay: 10100ms, cut: {from: leader, to: servers}, for: 10s}
preconditions: [leader_changes >= 1]
expect:
  # 1.5 s of delay, plus up to 1 s for the client's deadline loop, minus up to 0.5 s for the lessor's expiry scan.
  split_brain_incidents: ">= 1"
  split_brain_time: [">= 1s", "<= 2.6s"]
