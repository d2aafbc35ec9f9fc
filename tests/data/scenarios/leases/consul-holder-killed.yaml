# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: consul-holder-killed
description: The active node of Vault on Consul is killed. Its machine and the Consul agent on it stay up.
duration: 80s
protocol: {name: consul-lock, preset: vault, nodes: 2}
faults:
  - {at: 10s..25s, crash: leader}
preconditions: [leader_changes >= 1]
# The limit is on the time until the lock passes on.
accept: [vault-setup]
expect:
  # The session ends 30 s after its last renewal, which was at most 7.5 s ago. The lock-delay adds 15 s.
  failover_time: [37.5s, 45.2s]
