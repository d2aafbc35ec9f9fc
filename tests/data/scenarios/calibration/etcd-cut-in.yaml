# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 2
name: etcd-cut-in
description: The etcd leader stops receiving. Its heartbeats still arrive until TCP stalls for lack of acknowledgements.
duration: 40s
protocol: {name: etcd-cluster, preset: etcd-3.4, nodes: 3}
network: {latency: {uniform: [50us, 250us]}}
disk: {fsync: {uniform: [200us, 800us]}}
faults:
  # Four heartbeats get through. TCP stalls 300 ms after the first, following a probe and a timeout.
  - {when: {event: leader_elected}, delay: 8s, jitter: 2s, isolate: leader, direction: in, silent_after: 400ms, for: 10s}
preconditions: [leader_changes >= 1]
expect:
  # Three heartbeats after the cut, plus 0.8 to 3.1 election timeouts from the last one.
  election_time: [">= 800ms", "< 4.6s"]
