# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: etcd-cut-in
description: The etcd leader stops receiving. Its heartbeats still arrive until TCP stalls for lack of acknowledgements.
duration: 40s
protocol: {name: etcd-cluster, preset: etcd-3.4, nodes: 3}
network: {latency: {uniform: [50us, 250us]}}
disk: {fsync: {uniform: [200us, 800us]}}
faults:
  # Three heartbeats get through. TCP stalls 200 ms after the first, because nothing is acknowledged.
  - {when: {event: leader_elected}, delay: 8s, jitter: 2s, isolate: leader, direction: in, for: 10s}
# The first election ends up to three heartbeats after the cut, plus 0.8 to 3.1 election timeouts from the last one.
# In about one seed in ten, the old leader's return costs a longer one, since it spoils several rounds.
preconditions: [leader_changes >= 1, election_time < 4.6s]
expect:
  election_time: ">= 800ms"
