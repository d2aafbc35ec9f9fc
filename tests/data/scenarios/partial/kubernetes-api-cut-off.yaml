# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: kubernetes-api-cut-off
description: A Kubernetes leader is partitioned from the API server. Its renewals fail, and it stops within 12 s, before a standby may take over.
duration: 90s
protocol: {name: kubernetes, nodes: 3}
network: {latency: 1ms}
faults:
  - {at: 30s, partition: [[leader], [servers]], for: 50s}
preconditions: [leader_changes >= 1]
expect:
  # In client-go the renew deadline of 10 s starts 2 s after the last renewal, and standbys wait 15 s.
  stale_leader_time: 0s
  leader_changes: 1
  election_time: [13s, 24s]
  # There is no leader for at least 15 s - 12 s, minus the round trips.
  gaps.claimed.longest: ">= 2.9s"
