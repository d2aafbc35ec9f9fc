# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: etcd-leader-disk-hangs
description: The disk of etcd's leader hangs for 25 s. Since 3.5.13 it no longer revokes the leases that its successor renews.
duration: 50s
protocol: {name: etcd, preset: etcd-3.5, nodes: 3, servers: 3, ttl: 10s}
faults:
  - {at: 15s, disk: {of: service leader, stall: true}, for: 25s}
  # An idle leader never touches its log, so a standby gives etcd something to write.
  - {at: 15.1s, stop: a follower, for: 1s}
accept: [slow-disk]
# In about one seed in ten, the leading client's renewals hang too, and it gives its lease up by itself.
preconditions: [leaderships >= 1, leader_changes == 0]
expect:
  downtime: 0s
