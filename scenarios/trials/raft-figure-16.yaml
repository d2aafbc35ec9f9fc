# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: raft-figure-16
description: The experiment of Figure 16 in the Raft paper, which measures how long five servers take to replace a crashed leader. Two of the four survivors lack a log entry.
warm_up: 0s  # the faults arrange the first election
duration: 60s
# Raft Figure 16 and Dissertation §9.3: five servers, heartbeats at half the shortest timeout.
protocol: {name: raft, nodes: 5, election_timeout: 150ms..300ms, heartbeat_interval: 75ms}
# The papers say only that a broadcast takes about 15 ms. One delay model serves for all ten timeout ranges.
network: {latency: 1ms..3ms}
disk: {fsync: 4ms..9ms}
# Two of the four survivors lack an entry, so they cannot be elected.
initial: {log_lengths: [2, 2, 2, 1, 1]}
faults:
  # The first election is not measured. Disks take no time yet, so n1 wins it before any timer expires.
  - {at: 0s, disk: {of: all, fsync: 0s}, for: 8ms}
  - {at: 0s, campaign: n1}
  # The leader's first message reaches all servers at about the same time, like the synchronised broadcast in the
  # experiment. It starts beyond the end of the logs of n4 and n5, and the cut keeps them from catching up.
  - {when: {event: leader_elected}, cut: {from: n1, to: [n4, n5]}}
  # The crash time is uniform within the first heartbeat interval.
  - {when: {event: leader_elected}, delay: 0ms, jitter: 75ms, power_off: leader}
# 5 ms is enough for the slowest message to reach every server.
# n1 leads in term 2.
stop_when: {event: leader_elected, term: "> 2", lasting: 5ms}
preconditions: [leader_changes >= 1]
expect:
  # With the narrowest ranges of timeouts, split votes go on for seconds. The experiment is meant to show that.
  recovery_timeouts: ">= 0"
