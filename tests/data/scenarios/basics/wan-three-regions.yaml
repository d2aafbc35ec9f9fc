# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: wan-three-regions
description: Five servers run in Virginia, Ireland and Tokyo. The leader is isolated for 8 s.
duration: 30s
# The longest round trip is 203 ms. The heartbeat interval is 1.5 round trips and the election timeout 5 to 10, so
# that votes return before the next timer expires.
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
  # Three timeouts of 2 s, plus round trips of up to 203 ms. With a spread of 1 s, two timers expire within a
  # one-way trip (0.1 s) of each other in about one round in four, so three failed rounds in a row are rare.
  election_time: < 7s
  # A commit needs a second region, so it takes at least the shortest round trip between regions.
  latency.p50: ">= 67ms"
  # Two elections of less than 7 s could take 14 s of 30. The first is shorter, since it has no failure to detect.
  availability: ">= 50%"
