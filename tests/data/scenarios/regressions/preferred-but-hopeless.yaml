# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 2
name: preferred-but-hopeless
description: >-
  A server was cut off while it was removed and added again, and campaigns among the members of long ago. The only one
  that can win has a lower priority, and is elected all the same.
duration: 30s
protocol: {name: raft, nodes: 4, voters: 3, learners: 1, membership: joint, priorities: "2 2 2 1"}
network: {latency: {uniform: [1ms, 5ms]}}
workload: {name: database-primary, rate: 50/s, clients: 2, deadline: 2s}
faults:
  - {at: 3s, isolate: n1, for: 5s}
  - {at: 5s, members: {voters: n4, remove: [n1, n2, n3]}}
  - {at: 6s, crash: [n2, n3]}
  # From here on nothing commits without n1, until 8 s, when it comes back at a higher term and deposes n4.
  - {at: 7s, members: {voters: n1}}
preconditions: [detail.leaderships >= 3, detail.outages.system >= 2]
expect:
  # n1 asks n2 and n3, so that n4 hears its terms only by campaigning, and is elected when its next timeout is shorter than
  # what is left of n1's. Of timeouts U(0.15, 0.3) s it is in one round of nine; of one that is always 0.15 s longer than
  # n1's it never is (seed 3660 of the swarm of switches). After 1 s without n1, 14 s are 62 rounds: (8/9)^62 < 0.1 %.
  detail.outages.system.longest: "< 15s"
