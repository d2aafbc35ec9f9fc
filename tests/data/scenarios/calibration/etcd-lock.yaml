# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 2
name: etcd-lock
description: The holder of an etcd lock is killed; its lease ends TTL after its last keep-alive, at the next look of the lessor.
duration: 40s
protocol: {name: etcd-election, preset: etcd-3.4, recipe: mutex, nodes: 3, servers: 3, ttl: 5s}
network: {latency: {uniform: [50us, 250us]}}
disk: {fsync: {uniform: [200us, 800us]}}
faults:
  # At any age of the last keep-alive: one is sent every 2 s.
  - {when: {event: leader_elected}, delay: 8s, jitter: 4s, crash: leader}
stop_when: {event: leader_serves, nth: 2, lasting: 1ms}
preconditions: [leader_changes >= 1]
expect:
  detail.overlaps: 0
  # TTL less the age of the last keep-alive, which is 2 s at most; and half a second for the scan.
  detail.election.elected.longest: "<= 5510ms"
