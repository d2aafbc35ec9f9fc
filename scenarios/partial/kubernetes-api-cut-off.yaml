# yaml-language-server: $schema=../scenario.schema.json
schema: 2
name: kubernetes-api-cut-off
description: "The API server that the leader talks to is cut off behind it: renewals fail, and the leader stops within twelve seconds, before the others may take over."
duration: 90s
protocol: {name: kubernetes, nodes: 3}
network: {latency: 1ms}
faults:
  - {at: 30s, partition: [[leader], [servers]], for: 50s}
preconditions: [leader_changes >= 1]
expect:
  # client-go: the deadline of 10 s begins 2 s after the last success; the lease lasts 15 s for those who watch it.
  detail.overlaps: 0
  leader_changes: 1
  detail.election.elected.longest: [13s, 24s]
  # At least 15 s less 12 s without anybody, but for the round trips.
  detail.outages.leadership.longest: ">= 2.9s"
