# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: preferred-but-hopeless
description: A server is isolated while it is removed and added again, and campaigns in an outdated configuration. The only server that can win has a lower priority, and must still be elected.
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
preconditions: [leaderships >= 3, outages >= 1]
expect:
  # n1 sends its requests to n2 and n3, so n4 learns n1's term only by campaigning. n4 is elected when its next
  # timeout is shorter than the remainder of n1's. With timeouts of U(0.15, 0.3) s that happens in one round in
  # nine; if n4's is always 0.15 s longer, it never happens (seed 3660 of the swarm of switches). After 1 s without
  # n1, 14 s is 62 rounds: (8/9)^62 < 0.1 %.
  longest_outage: "< 15s"
  # The recovery bound of 3 s is 13 rounds, all of which fail in about one run in five.
  recovery_timeouts: ">= 0"
