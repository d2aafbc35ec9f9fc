# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: etcd-cut-out
description: The etcd leader can receive but not send. It learns of its successor at once, unless TCP has stalled.
duration: 40s
protocol: {name: etcd-cluster, preset: etcd-3.4, nodes: 3}
network: {latency: {uniform: [50us, 250us]}}
disk: {fsync: {uniform: [200us, 800us]}}
faults:
  - {when: {event: leader_elected}, delay: 8s, jitter: 2s, isolate: leader, direction: out, for: 10s}
preconditions: [leader_changes >= 1]
expect:
  election_time: ">= 800ms"
  # The new leader's first message deposes it, unless that stream has stalled for lack of acknowledgements. Then
  # CheckQuorum does, at most two election timeouts after the cut.
  stale_leader_time: "<= 1.2s"
