# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: wan-three-regions
description: Five servers in Virginia, Ireland and Tokyo; the leader is cut off for eight seconds.
duration: 30s
# The longest path takes 203 ms there and back: a heartbeat every one and a half of that, and timeouts of five to
# ten round trips, so that a vote has time to return before the next timer runs out.
protocol: {name: raft, nodes: 5, election_timeout: [1s, 2s], heartbeat_interval: 300ms}
network:
  regions:
    # Round-trip times between AWS regions, one-year median of 2022-04-08, published by cloudping.co.
    matrix:
      us-east-1: {us-east-1: 4.98ms, eu-west-1: 68.19ms, ap-northeast-1: 146.54ms}
      eu-west-1: {us-east-1: 68.03ms, eu-west-1: 2.06ms, ap-northeast-1: 201.76ms}
      ap-northeast-1: {us-east-1: 146.4ms, eu-west-1: 202.18ms, ap-northeast-1: 3.55ms}
    place: {n1: us-east-1, n2: us-east-1, n3: eu-west-1, n4: eu-west-1, n5: ap-northeast-1, clients: us-east-1}
    jitter: {exponential: {mean: 2ms}}
disk: {fsync: {lognormal: {median: 1ms, p99: 8ms}}}
workload: {name: database-primary, rate: 50/s, attempt_timeout: 1500ms, deadline: 4s}
client_timeout: 2s
faults:
  - {at: 12s, isolate: leader, for: 8s}
preconditions: [leader_changes >= 1]
expect:
  # Three timeouts of 2 s, and round trips of up to 203 ms. With a spread of 1 s two timers run out within
  # a one-way trip of 0.1 s in about one round of four, so that three failed rounds in a row are rare.
  detail.election.elected.longest: < 7s
  # The fastest commit needs one more region than the leader's own: the shortest way there and back.
  detail.latency.p50: ">= 67ms"
  # Two elections of less than 7 s would be 14 s of 30, but the first one is shorter: nobody has to notice.
  availability: ">= 50%"
