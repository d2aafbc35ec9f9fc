# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: chain-plain
description: Of three servers the leader and a follower lose each other; the follower campaigns, and the leader is deposed, maybe several times.
duration: 27s
protocol: {name: raft, nodes: 3, election_timeout: [500ms, 1s], heartbeat_interval: 100ms}
network: {latency: {uniform: [1ms, 5ms]}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 20/s}
faults:
  - {at: 0s, campaign: n1}
  - {at: 2s, partition: [[n1], [n3]], for: 20s, description: n2 hears both}
preconditions: [detail.elections >= 2]
expect:
  # Each time somebody is elected again: one in the middle for good, n1 until the next campaign.
  # Omni-Paxos, Table 1 and its artifact: recovery within 8 election timeouts, of 500 ms.
  # In one run of some hundred, split votes make it twice as long.
  detail.outages.system.longest: < 8s
liveness: {heal_at: 23s, within: 4s}
