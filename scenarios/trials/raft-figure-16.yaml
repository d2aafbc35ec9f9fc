# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: raft-figure-16
description: The leader of five crashes within a heartbeat interval after it was heard by all; two of four survivors lack an entry.
duration: 60s
# Raft Figure 16 and Dissertation §9.3: five servers, heartbeats at half the shortest timeout.
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 75ms}
# About 15 ms for a broadcast, of which the papers say no more: one delay model for all ten ranges.
network: {latency: {uniform: [1ms, 3ms]}}
disk: {fsync: {uniform: [4ms, 9ms]}}
# Two of the four survivors lack an entry, so that they are not eligible.
initial: {log_lengths: [2, 2, 2, 1, 1]}
faults:
  # The first election is not what is measured: n1 wins it before anybody's timer, since no disk takes time yet.
  - {at: 0s, disk: {of: all, fsync: 0s}, for: 8ms}
  - {at: 0s, campaign: n1}
  # Its first message is heard by all at about the same time: the synchronised broadcast of the experiment.
  # It begins after what n4 and n5 have; what would make up for that does not reach them.
  - {when: {event: leader_elected}, cut: {from: n1, to: [n4, n5]}}
  # Within the first heartbeat interval, uniformly.
  - {when: {event: leader_elected}, delay: 0ms, jitter: 75ms, crash: leader, host: down}
# As long as the slowest message takes to reach everybody.
stop_when: {event: leader_elected, term: ">= 3", lasting: 5ms}
preconditions: [leader_changes >= 1]
expect:
  # The survivors waited for at least one timeout, less what had gone by since they heard the leader.
  detail.outages.leadership.longest: ">= 70ms"
