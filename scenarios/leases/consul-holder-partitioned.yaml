# yaml-language-server: $schema=../scenario.schema.json
schema: 3
name: consul-holder-partitioned
description: >-
  The lock holder's machine is partitioned from the Consul servers. Consul frees the lock before the holder
  finds out.
duration: 2min
protocol: {name: consul-lock, nodes: 2}
faults:
  - {at: 5s..35s, partition: [leader, others], for: 80s}
preconditions: [leader_changes >= 1]
accept: [later-agents]  # the times are those of Consul 1.7.3
expect:
  # The successor leads after about 21 s. The holder has no deadline, and waits for its queries to fail.
  # Its child then has another 5 s.
  split_brain_time: [15s, 60s]
