# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 2
name: etcd-cut-in
description: Nothing reaches the etcd leader any more. Its heartbeats do, until TCP waits for what is never acknowledged.
duration: 40s
protocol: {name: raft, preset: etcd-3.4, nodes: 3}
network: {latency: {uniform: [50us, 250us]}}
disk: {fsync: {uniform: [200us, 800us]}}
faults:
  # Four heartbeats get through: until 300 ms after the first of them, a probe and a timeout of TCP.
  - {when: {event: leader_elected}, delay: 8s, jitter: 2s, isolate: leader, direction: in, silent_after: 400ms, for: 10s}
preconditions: [leader_changes >= 1]
expect:
  # Three heartbeats and 0.8 to 3.1 election timeouts after the cut, from the last heartbeat on.
  detail.election.elected.longest: [">= 800ms", "< 4.6s"]
