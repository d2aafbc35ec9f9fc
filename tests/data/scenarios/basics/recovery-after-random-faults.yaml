# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: recovery-after-random-faults
description: Random crashes, pauses, partitions and disk stalls for 15 s. Then all faults are healed and the cluster must recover.
duration: 25s
protocol: {name: raft, nodes: 5, election_timeout: [150ms, 300ms], heartbeat_interval: 50ms, snapshot_entries: 100}
network: {latency: {lognormal: {median: 2ms, p99: 20ms}}, loss: 1%, duplicate: 1%, reorder: 5%}
clocks: {drift: {uniform: [-500ppm, 500ppm]}}
disk: {write: 100us, fsync: {lognormal: {median: 1ms, p99: 8ms}}, torn_writes: 20%}
workload: {name: database-primary, rate: 50/s}
# A run is inconclusive unless every fault strikes a running node, so each occurs at least five times on average.
faults:
  - {rate: 30/min, from: 2s, crash: a server, for: 700ms}
  - {rate: 20/min, from: 2s, crash: leader, for: 300ms}
  - {rate: 20/min, from: 2s, pause: a server, for: 500ms}
  - {rate: 20/min, from: 2s, partition: [[minority], [others]], for: 1s}
  - {rate: 20/min, from: 2s, isolate: leader, direction: in, for: 1s}
  - {rate: 20/min, from: 2s, cut: {from: a server, to: all}, for: 1s, mode: hold}
  - {rate: 20/min, from: 2s, disk: {of: a server, stall: true}, for: 400ms}
preconditions: [leader_changes >= 2]
expect:
  same_term: 0
# After the heal at 17 s, a leader must commit within 20 maximum election timeouts.
liveness: {heal_at: 17s, within: 6s}
